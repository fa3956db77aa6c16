package payledger

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"
)

// scanner decodes the reply to coalesced payments in one pass and without reflection. It reads only
// compact JSON with plain values itself, and hands every other value to encoding/json. Once it has
// failed, its output must be discarded. Unlike encoding/json, it matches the case of names, and may
// resolve a repeated name differently. A node sends each name once, in lower case.
//
// Without it, a coalesced payment costs a third more CPU time in bench/clients.go.
type scanner struct {
	rest   []byte
	failed bool
}

// scanPayments returns nil unless it understands all of the reply.
func scanPayments(data []byte, count int) *reply {
	s, r := &scanner{rest: data}, &reply{items: make([]reply, 0, count)}
	s.object(func(name []byte) {
		switch string(name) {
		case "id":
			s.other(&r.ID)
		case "error":
			s.failed = true
		case "result":
			s.object(func(name []byte) {
				if string(name) == "results" {
					scanArray(s, &r.items, (*scanner).item)
				} else {
					s.skip()
				}
			})
		default:
			s.skip()
		}
	})
	if s.failed || len(bytes.TrimSpace(s.rest)) > 0 || len(r.items) == 0 {
		return nil
	}
	return r
}

func (s *scanner) item(r *reply) {
	s.object(func(name []byte) {
		switch start := s.rest; string(name) {
		case "result":
			r.paid = new(PaymentCreateResult)
			s.readPaymentCreateResult(r.paid)
			r.Result = start[:len(start)-len(s.rest)]
		case "error":
			s.other(&r.Error)
		default:
			s.skip()
		}
	})
}

func (s *scanner) accept(token string) bool {
	found := len(s.rest) >= len(token) && string(s.rest[:len(token)]) == token
	if found {
		s.rest = s.rest[len(token):]
	}
	return found
}

func (s *scanner) sequence(opening, closing string, element func()) {
	s.failed = s.failed || !s.accept(opening)
	for first := true; !s.failed && !s.accept(closing); first = false {
		if s.failed = !first && !s.accept(","); !s.failed {
			element()
		}
	}
}

func (s *scanner) object(member func(name []byte)) {
	s.sequence("{", "}", func() {
		name := s.plain()
		if s.failed = name == nil || !s.accept(":"); !s.failed {
			member(name)
		}
	})
}

func scanArray[T any](s *scanner, items *[]T, read func(*scanner, *T)) {
	if *items = (*items)[:0]; *items == nil {
		*items = make([]T, 0, 2) // most payments have two balances
	}
	s.sequence("[", "]", func() {
		*items = append(*items, *new(T))
		read(s, &(*items)[len(*items)-1])
	})
}

// plain reads a string of ASCII without escapes. At any other value, it returns nil and stays.
func (s *scanner) plain() []byte {
	data := s.rest
	if len(data) == 0 || data[0] != '"' {
		return nil
	}
	for i := 1; i < len(data) && data[i] >= ' ' && data[i] <= '~' && data[i] != '\\'; i++ {
		if data[i] == '"' {
			s.rest = data[i+1:]
			return data[1:i]
		}
	}
	return nil
}

func (s *scanner) text(value *string) {
	if text := s.plain(); text != nil {
		*value = string(text)
	} else {
		s.other(value)
	}
}

func (s *scanner) amount(value **Amount) {
	*value = new(Amount)
	s.check((*value).UnmarshalJSON(s.plain()))
}

func (s *scanner) time(value *time.Time) { s.check(value.UnmarshalText(s.plain())) }

func (s *scanner) flag(value *bool) {
	if *value = s.accept("true"); !*value && !s.accept("false") {
		s.other(value)
	}
}

// integer stops before a fraction or an exponent, at which the enclosing sequence then fails.
func (s *scanner) integer(value *int64) {
	if *value = 0; !s.accept("0") {
		rest := bytes.TrimLeft(s.rest, "0123456789")
		number, err := strconv.ParseInt(string(s.rest[:len(s.rest)-len(rest)]), 10, 64)
		*value, s.rest = number, rest
		s.check(err)
	}
}

func (s *scanner) other(value any) {
	decoder := json.NewDecoder(bytes.NewReader(s.rest))
	s.check(decoder.Decode(value))
	s.rest = s.rest[decoder.InputOffset():]
}

func (s *scanner) skip() {
	if len(s.rest) > 0 && s.rest[0] >= '0' && s.rest[0] <= '9' {
		s.integer(new(int64))
	} else if s.plain() == nil {
		s.other(new(json.RawMessage))
	}
}

func (s *scanner) check(err error) { s.failed = s.failed || err != nil }
