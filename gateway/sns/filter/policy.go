package filter

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// AWS's limits for one policy.
const (
	// maxBytes is the size limit of a policy's text.
	maxBytes = 256 << 10

	maxKeys           = 5   // leaf keys that must hold together; each alternative of $or counts separately
	maxCombinations   = 150 // the product of values and nesting levels, summed over the alternatives
	maxWildcards      = 3   // in one pattern
	maxWildcardPoints = 100
)

// Scope is the part of a message that a policy applies to: the value of FilterPolicyScope.
type Scope string

// The scopes.
const (
	Attributes Scope = "MessageAttributes"
	Body       Scope = "MessageBody"
)

// ParseScope checks a value of FilterPolicyScope. The empty string means [Attributes].
func ParseScope(text string) (Scope, error) {
	switch Scope(text) {
	case "", Attributes:
		return Attributes, nil
	case Body:
		return Body, nil
	}
	return "", fmt.Errorf("FilterPolicyScope: Invalid value [%.100s]. Please use either MessageBody or MessageAttributes", text)
}

// Policy is a parsed filter policy. It is safe for concurrent use. A nil Policy matches every message.
type Policy struct {
	text     string
	scope    Scope
	branches []branch
	terms    []*term // sorted by path
	fields   *Fields // nil unless the scope is Body
}

// Scope returns the part of a message that the policy tests.
func (p *Policy) Scope() Scope { return p.scope }

// Equal reports whether two policies have the same text and scope. Either may be nil.
func (p *Policy) Equal(other *Policy) bool {
	if p == nil || other == nil {
		return p == other
	}
	return p.scope == other.scope && p.text == other.text
}

// branch is a list of terms that must hold together. The limits allow maxCombinations branches of maxKeys terms.
type branch []*term

// term is a leaf key of the policy with its array of conditions.
type term struct {
	index      int    // unique within the policy, and below its number of terms
	path       string // each key is followed by a period
	conditions []condition
	absent     bool // has {"exists": false}
}

// ErrMalformedOr is the error of Parse for a policy whose $or is not an array of objects.
var ErrMalformedOr = invalid(`$or must be an array of at least two objects, such as [{"a": [1]}, {"b": [2]}]`)

// Parse parses the text of a policy. It returns nil for "" and "{}", which remove a subscription's
// policy. An error's text is what follows "Invalid parameter: " in AWS's error message.
func Parse(text string, scope Scope) (*Policy, error) {
	p := parser{scope: scope}
	policy, err := p.policy(text)
	if err == nil && p.malformedOr {
		return nil, ErrMalformedOr
	}
	return policy, err
}

// ParseStored is like [Parse], but takes a malformed $or as an ordinary key, because subscriptions were stored with it.
func ParseStored(text string, scope Scope) (*Policy, error) {
	p := parser{scope: scope}
	return p.policy(text)
}

func decode(text string) (map[string]any, error) {
	if len(text) > maxBytes {
		return nil, invalid("Filter policy is too large: %d bytes, at most %d", len(text), maxBytes)
	}
	if !utf8.ValidString(text) {
		return nil, invalid("failed to parse JSON. The text is not valid UTF-8")
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var root any
	if err := d.Decode(&root); err != nil {
		return nil, invalid("failed to parse JSON. %v", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, invalid("failed to parse JSON. Unexpected text after the policy")
	}
	object, ok := root.(map[string]any)
	if !ok {
		return nil, invalid("Filter is not an object")
	}
	return object, nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("FilterPolicy: "+format, args...)
}

func tooComplex() error { return invalid("Filter policy is too complex") }

func nestedAttributes() error {
	return errors.New("Filter policy scope MessageAttributes does not support nested filter policy") //nolint:staticcheck // AWS's text
}

// cost measures an expression against AWS's limits on a filter policy's complexity.
type cost struct{ keys, combinations int }

func (c cost) check() error {
	switch {
	case c.keys > maxKeys:
		return invalid("Filter policy can not have more than %d keys", maxKeys)
	case c.combinations > maxCombinations:
		return tooComplex()
	}
	return nil
}

// parser builds the branches of a policy. It stops at the first limit that is exceeded.
type parser struct {
	scope          Scope
	terms          []*term
	pathBytes      int
	wildcardPoints int
	malformedOr    bool
}

func (p *parser) policy(text string) (*Policy, error) {
	if text == "" {
		return nil, nil
	}
	object, err := decode(text)
	if err != nil || len(object) == 0 {
		return nil, err
	}

	branches, _, err := p.object(object, "", 1)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(p.terms, func(a, b *term) int { return strings.Compare(a.path, b.path) })
	policy := &Policy{text: text, scope: p.scope, branches: branches, terms: p.terms}
	policy.fields = fieldsOf([]*Policy{policy})
	return policy, nil
}

// object parses the keys of an object at a nesting level, which is 1 at the top.
func (p *parser) object(object map[string]any, path string, level int) ([]branch, cost, error) {
	if len(object) == 0 {
		return nil, cost{}, invalid("Empty objects are not allowed")
	}
	all := []branch{nil}
	total := cost{combinations: 1}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		branches, c, err := p.member(key, object[key], path, level)
		if err != nil {
			return nil, cost{}, err
		}
		total = cost{keys: total.keys + c.keys, combinations: total.combinations * c.combinations}
		if err := total.check(); err != nil {
			return nil, cost{}, err
		}
		all = product(all, branches)
	}
	return all, total, nil
}

// product joins each branch of left with each branch of right.
func product(left, right []branch) (both []branch) {
	for _, a := range left {
		for _, b := range right {
			both = append(both, slices.Concat(a, b))
		}
	}
	return both
}

func (p *parser) member(key string, value any, path string, level int) ([]branch, cost, error) {
	if objects := alternatives(key, value); objects != nil {
		return p.or(objects, path, level)
	}
	p.malformedOr = p.malformedOr || (key == "$or" && !isArrayOfObjects(value))

	// Limit the total length of the paths, because a long key is repeated in the path of every key below it.
	p.pathBytes += len(path) + len(key)
	if p.pathBytes > 2*maxBytes {
		return nil, cost{}, tooComplex()
	}
	path += key + "."
	switch value := value.(type) {
	case []any:
		return p.term(value, path, level)
	case map[string]any:
		if p.scope != Body && level > 1 {
			return nil, cost{}, nestedAttributes()
		}
		if level >= maxCombinations {
			return nil, cost{}, tooComplex()
		}
		branches, c, err := p.object(value, path, level+1)
		if err == nil && p.scope != Body { // AWS reports the errors inside the object first
			err = nestedAttributes()
		}
		return branches, c, err
	}
	return nil, cost{}, invalid("%.100q must be an object or an array", key)
}

// alternatives returns the operands of an OR, or nil if the member is an ordinary key. "$or" is an
// operator only if its array has at least two objects and none of their keys names a condition.
func alternatives(key string, value any) []map[string]any {
	list, _ := value.([]any)
	if key != "$or" || len(list) < 2 {
		return nil
	}
	var objects []map[string]any
	for _, element := range list {
		object, ok := element.(map[string]any)
		if !ok {
			return nil
		}
		for key := range object {
			if isReserved(key) {
				return nil
			}
		}
		objects = append(objects, object)
	}
	return objects
}

func isArrayOfObjects(value any) bool {
	list, isArray := value.([]any)
	return isArray && !slices.ContainsFunc(list, func(element any) bool {
		_, isObject := element.(map[string]any)
		return !isObject
	})
}

func (p *parser) or(objects []map[string]any, path string, level int) ([]branch, cost, error) {
	var either []branch
	var total cost
	for _, object := range objects {
		branches, c, err := p.object(object, path, level)
		if err != nil {
			return nil, cost{}, err
		}
		total = cost{keys: max(total.keys, c.keys), combinations: total.combinations + c.combinations}
		if err := total.check(); err != nil {
			return nil, cost{}, err
		}
		either = append(either, branches...)
	}
	return either, total, nil
}

func (p *parser) term(list []any, path string, level int) ([]branch, cost, error) {
	if len(list) == 0 {
		return nil, cost{}, invalid("Empty arrays are not allowed")
	}
	t := &term{index: len(p.terms), path: path}
	c := cost{keys: 1}
	points := 0
	wildcards := false
	for _, element := range list {
		next, err := parseCondition(element)
		if err != nil {
			return nil, cost{}, err
		}
		c.combinations += max(1, len(next.patterns)) * level
		if err := c.check(); err != nil {
			return nil, cost{}, err
		}
		points += next.points
		wildcards = wildcards || next.wildcard
		t.absent = t.absent || next.kind == kindAbsent
		t.conditions = append(t.conditions, next)
	}
	if wildcards {
		p.wildcardPoints += points * len(list)
		if p.wildcardPoints > maxWildcardPoints {
			return nil, cost{}, invalid("Filter policy is too complex: wildcard complexity exceeds %d points", maxWildcardPoints)
		}
	}
	p.terms = append(p.terms, t)
	return []branch{{t}}, c, nil
}
