package api

import "strings"

// ExactMark begins a NameRule that is a whole name. No name contains it, so a server that knows only prefixes takes
// such a rule for one that covers nothing.
const ExactMark = "="

// NameRule is an item in an access key's list of queues or SNS topics. "orders" covers every name with that prefix.
// "=orders" covers only orders and each orders@consumer, which have the same messages.
type NameRule string

// Covers reports whether the rule covers a name.
func (r NameRule) Covers(name string) bool {
	text, exact := strings.CutPrefix(string(r), ExactMark)
	rest, found := strings.CutPrefix(name, text)
	return found && (!exact || rest == "" || rest[0] == '@')
}

// Includes reports whether the rule covers every name that another rule covers.
func (r NameRule) Includes(other NameRule) bool {
	text, exact := strings.CutPrefix(string(other), ExactMark)
	if exact {
		return r.Covers(text)
	}
	return r.Covers(text) && r.Covers(text+"x")
}
