package policy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
)

// Change is the ARN of one resource, or the server's region, before and after a change of the server's settings.
type Change struct{ Before, After string }

// LiftedDenial returns the name of the first Deny that would stop matching after a change of the server's settings, or "".
// after is the same policy as p, compiled for the new settings. resource is the policy's own resource, and values holds
// everything that a condition may refer to.
func (p *Policy) LiftedDenial(after *Policy, resource Change, values []Change) string {
	for i := range p.Statements {
		old, now := &p.Statements[i], &after.Statements[i]
		if !old.Deny || !old.mayCover(resource.Before) {
			continue
		}
		if !now.mayCover(resource.After) {
			return old.Name
		}
		for j := range old.conditions {
			if old.conditions[j].stopsMatching(&now.conditions[j], values) {
				return old.Name
			}
		}
	}
	return ""
}

// stopsMatching reports whether one of the values satisfies c before the change, and does not satisfy after afterwards.
func (c *condition) stopsMatching(after *condition, values []Change) bool {
	dependsOnSettings := holdsARN(c.key) || c.key == "aws:requestedregion"
	if !dependsOnSettings {
		return false
	}
	return slices.ContainsFunc(values, func(v Change) bool { return c.matches(v.Before) && !after.matches(v.After) })
}

// matches reports whether a value satisfies the condition, without any policy variables.
func (c *condition) matches(value string) bool {
	return slices.ContainsFunc(c.tests, func(t test) bool { return t(value, new(Request)) }) != c.negated
}

// DenialTiedTo returns the name of the first Deny that depends on the former account, or "". A value with that account
// does not count if its list also has the same value with the next account.
func (p *Policy) DenialTiedTo(former, next string) string {
	word := regexp.MustCompile(`\b` + regexp.QuoteMeta(former) + `\b`)
	lacksCounterpart := func(list []string) bool {
		return slices.ContainsFunc(list, func(value string) bool {
			return !slices.Contains(list, word.ReplaceAllLiteralString(value, next))
		})
	}

	for i := range p.Statements {
		if s := &p.Statements[i]; s.Deny && slices.ContainsFunc(listsIn(s.text), lacksCounterpart) {
			return s.Name
		}
	}
	return ""
}

// listsIn returns the names and values of a JSON text, including repeated elements. Adjacent values of an array form one
// list, and anything else is a list of its own.
func listsIn(text []byte) (lists [][]string) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	inArray := false
	for {
		token, err := decoder.Token()
		if err != nil {
			return lists
		}

		delimiter, isDelimiter := token.(json.Delim)
		switch {
		case isDelimiter:
			inArray = delimiter == '['
			lists = append(lists, nil)
		case inArray:
			last := len(lists) - 1
			lists[last] = append(lists[last], fmt.Sprint(token))
		default:
			lists = append(lists, []string{fmt.Sprint(token)})
		}
	}
}
