package payledger

import (
	"bytes"
	"encoding"
	"reflect"
	"unicode/utf8"
)

// lostText reports whether value, whose JSON is data, has text that is not UTF-8. encoding/json
// replaces such bytes with U+FFFD, which would make different references equal. Its versions
// write that character differently, and valid text may contain it too.
func lostText(data []byte, value any) bool {
	switch {
	case !utf8.Valid(data):
		return true
	case bytes.IndexByte(data, '\\') >= 0 &&
		bytes.Contains(bytes.ReplaceAll(data, []byte(`\\`), nil), []byte(`\ufffd`)):
		return true // this escape is written only in place of an invalid byte
	}
	return bytes.Contains(data, []byte("\ufffd")) && hasInvalidText(value)
}

func hasInvalidText(value any) bool {
	seen := map[reflect.Value]bool{} // a type with its own MarshalJSON may be circular
	for open := []reflect.Value{reflect.ValueOf(value)}; len(open) > 0; open = open[1:] {
		v := open[0]
		if !v.IsValid() || v.IsZero() || seen[v] {
			continue
		}
		seen[v] = true
		if v.CanInterface() && v.Kind() != reflect.Interface {
			if own, ok := v.Interface().(encoding.TextMarshaler); ok {
				text, _ := own.MarshalText()
				v = reflect.ValueOf(string(text))
			}
		}
		if v.Kind() == reflect.String && !utf8.ValidString(v.String()) {
			return true
		}
		open = appendParts(open, v)
	}
	return false
}

// appendParts appends the values inside v that encoding/json writes.
func appendParts(parts []reflect.Value, v reflect.Value) []reflect.Value {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		parts = append(parts, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			parts = append(parts, v.Index(i))
		}
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			parts = append(parts, entries.Key(), entries.Value())
		}
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if f := v.Type().Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
				parts = append(parts, v.Field(i))
			}
		}
	}
	return parts
}
