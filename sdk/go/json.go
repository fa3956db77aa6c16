package payledger

import (
	"bytes"
	"encoding/json"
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
	return bytes.TrimSpace(buffer.Bytes()), err
}

func encode(params any) ([]byte, error) {
	data, err := marshal(params)
	switch {
	case err != nil:
		return nil, invalid("the parameters cannot be written as JSON: %v", err)
	case string(data) == "null":
		return []byte("{}"), nil
	case len(data) > paramsBytesMax:
		return nil, invalid("the parameters have %d bytes; the limit is 4 MiB", len(data))
	case bytes.IndexByte(data, '\\') >= 0 &&
		bytes.Contains(bytes.ReplaceAll(data, []byte(`\\`), nil), []byte(`\ufffd`)):
		// encoding/json writes this escape only in place of an invalid byte.
		return nil, invalid("a string in the parameters is not valid UTF-8")
	}
	return data, nil
}
