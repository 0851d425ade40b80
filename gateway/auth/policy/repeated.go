package policy

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
)

// Package json keeps only the last value of a repeated name. These functions find what it would drop. To
// repeat a name with the same value is harmless, and does not count.

// members yields the names and values of a JSON object in order, and nothing for another text.
func members(object []byte) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		decoder := json.NewDecoder(bytes.NewReader(object))
		if first, err := decoder.Token(); err != nil || first != json.Delim('{') {
			return
		}
		for decoder.More() {
			token, err := decoder.Token()
			name, _ := token.(string) // anything else is an error
			var value json.RawMessage
			if err != nil || decoder.Decode(&value) != nil || !yield(name, value) {
				return
			}
		}
	}
}

// element returns the last value of an element, whose name may have any case, or nil.
func element(object []byte, want string) (last json.RawMessage) {
	for name, value := range members(object) {
		if strings.EqualFold(name, want) {
			last = value
		}
	}
	return last
}

// repeatedElement returns one of the named elements that occurs twice in a JSON object, ignoring case, or "".
func repeatedElement(object []byte, elements ...string) string {
	seen := make(map[string]json.RawMessage)
	for name, value := range members(object) {
		i := slices.IndexFunc(elements, func(e string) bool { return strings.EqualFold(e, name) })
		if i < 0 {
			continue
		}
		if earlier, ok := seen[elements[i]]; ok && !bytes.Equal(earlier, value) {
			return elements[i]
		}
		seen[elements[i]] = value
	}
	return ""
}

// repeatedNames returns the set of names that an object repeats exactly.
func repeatedNames(object []byte) map[string]bool {
	seen := make(map[string]json.RawMessage)
	repeated := make(map[string]bool)
	for name, value := range members(object) {
		if earlier, ok := seen[name]; ok && !bytes.Equal(earlier, value) {
			repeated[name] = true
		}
		seen[name] = value
	}
	return repeated
}

// repeatedInStatement returns an element or a kind of principal that a statement repeats, or "".
func repeatedInStatement(raw json.RawMessage) string {
	name := repeatedElement(raw, "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition")
	if name != "" {
		return name
	}
	for _, principal := range []string{"Principal", "NotPrincipal"} {
		if kinds := repeatedNames(element(raw, principal)); len(kinds) > 0 {
			return slices.Sorted(maps.Keys(kinds))[0]
		}
	}
	return ""
}
