package api

import "strings"

// The marks of a NameRule. No name contains either.
const (
	ExactMark  = "=" // begins a whole name
	PrefixMark = "*" // ends a prefix
)

// NameRule is an item in an access key's list of queues or SNS topics. "=orders" covers only orders and each
// orders@consumer, which have the same messages. Any other rule is a prefix, such as "orders*" or "orders-".
type NameRule string

// Split returns the rule without its mark, and whether that is a whole name. A lone "*" is no mark, so it does not
// become the empty prefix.
func (r NameRule) Split() (text string, exact bool) {
	text, exact = strings.CutPrefix(string(r), ExactMark)
	if exact || text == PrefixMark {
		return text, exact
	}
	return strings.TrimSuffix(text, PrefixMark), false
}

// IsBare reports whether the rule is a prefix that a reader could take for a whole name, because it has no mark and
// does not end in a separator.
func (r NameRule) IsBare() bool {
	text, _ := r.Split()
	return text == string(r) && text != "" && !strings.ContainsAny(text[len(text)-1:], PrefixMark+"-_./@")
}

// Covers reports whether the rule covers a name.
func (r NameRule) Covers(name string) bool {
	text, exact := r.Split()
	rest, found := strings.CutPrefix(name, text)
	return found && (!exact || rest == "" || rest[0] == '@')
}

// Includes reports whether the rule covers every name that another rule covers.
func (r NameRule) Includes(other NameRule) bool {
	text, exact := other.Split()
	if exact {
		return r.Covers(text)
	}
	return r.Covers(text) && r.Covers(text+"x")
}
