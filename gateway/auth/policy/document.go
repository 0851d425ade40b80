package policy

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Document is a policy whose statements are kept verbatim, so that it can be edited.
type Document struct {
	Version    string                `json:"Version,omitempty"`
	ID         string                `json:"Id,omitempty"`
	Statements list[json.RawMessage] `json:"Statement"`
}

// Decode reads a policy without checking its statements.
func Decode(text string) (d Document, err error) {
	err = json.Unmarshal([]byte(text), &d)
	return d, err
}

// Index returns the position of the statement with a Sid, or -1.
func (d *Document) Index(sid string) int {
	return slices.IndexFunc(d.Statements, func(raw json.RawMessage) bool {
		var s struct{ Sid string }
		return json.Unmarshal(raw, &s) == nil && s.Sid == sid
	})
}

// Grant appends the statement that AddPermission writes. service is the prefix of the actions.
func (d *Document) Grant(sid string, accounts []string, service string, actions []string, resource string) {
	raw, _ := json.Marshal(struct { // strings always encode
		Sid, Effect string
		Principal   map[string]any
		Action      any
		Resource    string
	}{sid, "Allow", map[string]any{"AWS": oneOrMany("arn:aws:iam::", accounts, ":root")}, oneOrMany(service+":", actions, ""), resource})
	d.Statements = append(d.Statements, raw)
}

// String returns the policy as compact JSON.
func (d *Document) String() string {
	text, _ := json.Marshal(d) // the statements are valid JSON
	return string(text)
}

// oneOrMany adds a prefix and a suffix to each value. As in AWS's policies, a single value is not a list.
func oneOrMany(prefix string, values []string, suffix string) any {
	all := make([]string, len(values))
	for i, value := range values {
		all[i] = prefix + value + suffix
	}
	if len(all) == 1 {
		return all[0]
	}
	return all
}

// list is a JSON array, or a single value that stands for an array of one.
type list[T any] []T

// UnmarshalJSON accepts both forms.
func (l *list[T]) UnmarshalJSON(b []byte) error {
	if b[0] != '[' && !bytes.Equal(b, []byte("null")) {
		b = slices.Concat([]byte("["), b, []byte("]"))
	}
	return json.Unmarshal(b, (*[]T)(l))
}
