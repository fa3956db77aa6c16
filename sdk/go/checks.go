// This file rejects a missing value before anything is sent, wherever it would move more money or
// leave more rights. Nodes before 0.7.0 accept all of these requests, so the library cannot rely
// on them. The methods check see a nil that JSON would hide, and checked sees the JSON.

package payledger

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

func (p BatchItem) check() error {
	sweeps := p.UpTo
	for i := range p.Legs {
		sweeps = sweeps || p.Legs[i].UpTo
	}
	switch lacksAmount := p.Amount == nil && p.Amounts == nil; {
	case lacksAmount && p.Lower != "":
		return invalid("Lower needs an amount; to free everything, use Release")
	case p.All:
	case lacksAmount && p.Refund != "":
		return invalid("a refund needs an amount; to refund everything, use RefundAll or set All")
	case lacksAmount && p.Capture != "":
		return invalid("a capture needs an amount; to capture everything, use CaptureAll or set All")
	case sweeps && p.Total == nil:
		return invalid("a sweep needs a Total; to let each leg take up to its amount, set All")
	}
	return nil
}

// check rejects a call that states the role, and so probably the whole user, but no permissions.
func (p UserUpdateParams) check() error {
	if p.Role != "" && p.May == nil {
		return invalid("user.update with a Role needs May; for no further permissions, pass []string{}")
	}
	return nil
}

// object is a JSON object whose members are not decoded.
type object map[string]json.RawMessage

func (o object) has(name string) bool {
	text := string(o[name])
	return text != "" && text != "null" && text != `""`
}

func (o object) list(name string) (objects []object) {
	_ = json.Unmarshal(o[name], &objects) // the node reports members of the wrong type
	return objects
}

// checked returns the parameters to send. All and Unlimited are in the JSON so that a program can
// store them, but the protocol expresses both by an omission.
func checked(method string, data []byte) ([]byte, error) {
	hasAll := bytes.Contains(data, []byte(`"all":true`))
	if strings.HasPrefix(method, "payment.") && !hasAll && !bytes.Contains(data, []byte(":null")) {
		return data, nil // most payments are not parsed again
	}
	var fields object
	if json.Unmarshal(data, &fields) != nil {
		return data, nil
	}
	if err := fields.checkNulls(method, ""); err != nil {
		return nil, err
	}
	if method == "mandate.create" && string(fields["max"]) == `"unlimited"` {
		delete(fields, "max")
		fields["unlimited"] = json.RawMessage("true")
	}
	unlimited := method == "mandate.create" && string(fields["unlimited"]) == "true"
	if err := fields.checkRequired(method, unlimited); err != nil {
		return nil, err
	}
	switch items := fields.list("items"); {
	case unlimited:
		delete(fields, "unlimited")
	case hasAll && method == "payment.create":
		delete(fields, "all")
	case hasAll && items != nil:
		for _, item := range items {
			delete(item, "all")
		}
		fields["items"], _ = marshal(items) // it came from JSON
	default:
		return data, nil
	}
	return marshal(fields)
}

func (o object) checkNulls(owner, path string) error {
	names := append([]string(nil), notNull[owner]...)
	if o.has("refund") || o.has("capture") {
		names = append(names, "amount", "amounts")
	}
	for _, leg := range append(o.list("legs"), o) {
		if string(leg["up_to"]) == "true" {
			names = append(names, "total")
		}
	}
	for _, name := range names {
		if string(o[name]) == "null" {
			return invalid("%s%s must not be null: pass a value, or omit the field", path, name)
		}
	}
	for _, name := range []string{"items", "legs", "conditions"} {
		for i, one := range o.list(name) {
			if err := one.checkNulls(name, fmt.Sprintf("%s%s[%d].", path, name, i)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o object) checkRequired(method string, unlimited bool) error {
	var approvers []string
	_ = json.Unmarshal(o["approvers"], &approvers)
	limits := method == "mandate.create" || method == "rule.create"
	for _, field := range []struct {
		name   string
		needed bool
	}{{"role", method == "user.create"}, {"max", limits && !unlimited},
		{"per", limits && o.has("max")}, {"need", limits && len(approvers) > 1}} {
		if field.needed && !o.has(field.name) {
			return invalid("%s needs the field %s: %s", method, field.name, advice[field.name])
		}
	}
	for name := range o {
		if name != "id" && name != "if_seq" {
			return nil
		}
	}
	if updates[method] {
		return invalid("%s changes nothing, because its fields are nil or zero; set one, or pass an "+
			"empty slice or map to clear it", method)
	}
	return nil
}
