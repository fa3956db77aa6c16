package payledger

import (
	"bytes"
	"database/sql/driver"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

const scaleMax = 18

var decimalText = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)

// Amount is an exact number of minor units, such as cents. It is immutable.
// Compare amounts with Cmp. A nil *Amount is an absent field. It counts as zero in
// calculations, because results omit sums such as Refunded until there is something to count.
type Amount struct{ units big.Int }

// Units returns an amount of minor units: Units(1999) is 19.99 in a currency of scale 2.
func Units(units int64) *Amount { return &Amount{*big.NewInt(units)} }

// BigUnits is like Units, for amounts beyond the range of int64.
func BigUnits(units *big.Int) *Amount { return &Amount{*new(big.Int).Set(units)} }

// ParseAmount converts decimal text such as "19.99" to minor units. It never rounds.
func ParseAmount(text string, scale int) (*Amount, error) {
	if scale < 0 || scale > scaleMax {
		return nil, invalid("scale must be from 0 to %d, not %d", scaleMax, scale)
	}
	if !decimalText.MatchString(text) {
		return nil, invalid("%q is not a decimal amount such as 19.99", text)
	}
	whole, decimals, _ := strings.Cut(text, ".")
	decimals = strings.TrimRight(decimals, "0")
	if len(decimals) > scale {
		return nil, invalid("%s has more than %d decimals", text, scale)
	}
	a := new(Amount)
	a.units.SetString(whole+decimals+strings.Repeat("0", scale-len(decimals)), 10)
	return a, nil
}

// Decimal is the inverse of ParseAmount. It panics unless the scale is from 0 to 18.
func (a *Amount) Decimal(scale int) string {
	if scale < 0 || scale > scaleMax {
		panic(invalid("scale must be from 0 to %d, not %d", scaleMax, scale))
	}
	text := fmt.Sprintf("%.*d", scale+1, a.value())
	if scale == 0 {
		return text
	}
	return text[:len(text)-scale] + "." + text[len(text)-scale:]
}

func (a *Amount) value() *big.Int {
	if a == nil {
		return new(big.Int)
	}
	return &a.units
}

// Add returns a + b.
func (a *Amount) Add(b *Amount) *Amount { return BigUnits(new(big.Int).Add(a.value(), b.value())) }

// Sub returns a - b.
func (a *Amount) Sub(b *Amount) *Amount { return BigUnits(new(big.Int).Sub(a.value(), b.value())) }

// Cmp returns -1, 0 or 1 if a is less than, equal to or greater than b.
func (a *Amount) Cmp(b *Amount) int { return a.value().Cmp(b.value()) }

// Big returns a copy of the minor units.
func (a *Amount) Big() *big.Int { return new(big.Int).Set(a.value()) }

// Int64 returns the minor units, and whether they fit an int64.
func (a *Amount) Int64() (int64, bool) { return a.value().Int64(), a.value().IsInt64() }

// String returns the minor units in decimal.
func (a Amount) String() string {
	if a.units.IsInt64() {
		return strconv.FormatInt(a.units.Int64(), 10)
	}
	return a.units.String()
}

// Format prints the minor units: as an integer with %d, and as String does with other verbs.
func (a Amount) Format(f fmt.State, verb rune) {
	if verb == 'd' {
		a.units.Format(f, verb)
		return
	}
	format := "%"
	for _, flag := range "+-# 0" {
		if f.Flag(int(flag)) {
			format += string(flag)
		}
	}
	if width, ok := f.Width(); ok {
		format += strconv.Itoa(width)
	}
	fmt.Fprintf(f, format+string(verb), a.String())
}

// Value gives database/sql the minor units as decimal text. A nil *Amount becomes NULL.
func (a Amount) Value() (driver.Value, error) { return a.String(), nil }

// Scan reads minor units from an integer or text column. It rejects floats and decimals, which may
// be rounded or in major units. For a column that may be NULL, pass the address of an *Amount.
func (a *Amount) Scan(column any) error {
	text := ""
	switch column := column.(type) {
	case int64, uint64, string:
		text = fmt.Sprint(column)
	case []byte:
		text = string(column)
	}
	units, ok := new(big.Int).SetString(text, 10)
	if !ok {
		return invalid("an amount must be an integer of minor units, which this %T is not", column)
	}
	a.units = *units
	return nil
}

// MarshalJSON writes the minor units as a string, as the protocol does.
func (a Amount) MarshalJSON() ([]byte, error) { return []byte(`"` + a.String() + `"`), nil }

// UnmarshalJSON reads an integer, with or without quotes.
func (a *Amount) UnmarshalJSON(data []byte) error {
	text := string(bytes.Trim(data, `"`))
	if units, err := strconv.ParseInt(text, 10, 64); err == nil {
		a.units.SetInt64(units)
	} else if _, ok := a.units.SetString(text, 10); !ok {
		return invalid("an amount must be an integer of minor units, not %.40s", data)
	}
	return nil
}

// Overdraft says how far a balance may fall below zero: Unlimited, or minor units in decimal.
type Overdraft string

// Unlimited is an overdraft without a limit.
const Unlimited Overdraft = "unlimited"

// OverdraftOf returns an overdraft with a limit.
func OverdraftOf(limit *Amount) Overdraft { return Overdraft(limit.String()) }
