package payledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"time"
)

// Ptr returns a pointer to the value, for optional fields in which zero or false has a meaning.
func Ptr[T any](value T) *T { return &value }

// Point is a place in the ledger's history: an integer, which is a seq, or a time.Time.
type Point any

// Metadata is the application's own JSON object. Its numbers are read exactly, as json.Number.
type Metadata map[string]any

// UnmarshalJSON implements json.Unmarshaler.
func (m *Metadata) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode((*map[string]any)(m))
}

// IsFinalRefusal reports whether the event says that a payment is refused for good. An item of an
// aborted atomic batch also appears as payment.refused, but its id may be posted later.
func (e Event) IsFinalRefusal() bool {
	return e.Type == EventPaymentRefused && e.Error != nil && e.Error.Data.isRecorded(true)
}

// isRecorded is false for both values if the node does not know.
func (d *ErrorData) isRecorded(value bool) bool { return d.Recorded != nil && *d.Recorded == value }

func unlessZero(value any) any {
	if t, ok := value.(time.Time); ok && !t.IsZero() {
		return t.UTC() // RFC 3339 cannot express every zone
	} else if ok || reflect.ValueOf(value).IsNil() {
		return nil
	}
	return value
}

// marshal is json.Marshal without HTML escapes, which would count against the size of metadata.
func marshal(value any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	if err == nil && lostText(buffer.Bytes(), value) {
		return nil, invalid("a string in the parameters is not valid UTF-8")
	}
	return bytes.TrimSpace(buffer.Bytes()), err
}

func encode(params any) ([]byte, error) {
	data, err := marshal(params)
	var own *Error
	switch {
	case errors.As(err, &own) && own.Kind == ErrInvalid:
		return nil, own
	case err != nil:
		return nil, invalid("the parameters cannot be written as JSON: %v", err)
	case string(data) == "null":
		return []byte("{}"), nil
	case len(data) > paramsBytesMax:
		return nil, invalid("the parameters have %d bytes; the limit is 4 MiB", len(data))
	}
	return data, nil
}

// unlessForeign drops the id of parameters that rejectForeign has marked, so that a node also
// rejects their batch item.
func unlessForeign[T comparable](id string, marks T) string {
	var none T
	if marks != none {
		return ""
	}
	return id
}

// rejectForeign fails unless the field is empty. It also marks the field, so that a node rejects
// the parameters if the caller ignores the error.
func rejectForeign(field string, data []byte, found *bool) error {
	if text := string(data); text == "null" || text == "false" || text == `""` {
		return nil
	}
	*found = true
	return invalid("the JSON has the field %s, so it is another kind of payment; "+
		"restore it into the type that stored it", field)
}
