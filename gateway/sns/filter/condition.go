package filter

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// The operators of a condition.
const (
	opAnythingBut = "anything-but"
	opPrefix      = "prefix"
	opSuffix      = "suffix"
	opIgnoreCase  = "equals-ignore-case"
	opWildcard    = "wildcard"
	opNumeric     = "numeric"
	opExists      = "exists"
	opCIDR        = "cidr"
	opExactly     = "exactly"
)

// isReserved reports whether a key cannot be a field in an alternative of $or. "exactly" can, because stored policies
// may use it so.
func isReserved(key string) bool {
	switch key {
	case opAnythingBut, opPrefix, opSuffix, opIgnoreCase, opWildcard, opNumeric, opExists, opCIDR:
		return true
	}
	return false
}

type conditionKind int

const (
	kindEqual conditionKind = iota
	kindSet
	kindPattern
	kindRange
	kindNetwork
	kindPresent
	kindAbsent
)

// condition is one of the alternatives that a filter policy lists for a key, such as "red" or {"prefix": "r"}.
type condition struct {
	kind     conditionKind
	negated  bool            // anything-but
	value    scalar          // kindEqual
	set      map[scalar]bool // kindSet
	patterns []pattern       // kindPattern; one of them must match
	interval interval        // kindRange
	network  netip.Prefix    // kindNetwork

	wildcard bool
	points   int // complexity that counts toward maxWildcardPoints, if a condition of the same key has a wildcard
}

func (c *condition) match(v scalar) bool {
	var ok bool
	switch c.kind {
	case kindEqual:
		ok = v == c.value
	case kindSet:
		ok = c.set[v]
	case kindPattern:
		for i := 0; v.kind == scalarString && !ok && i < len(c.patterns); i++ {
			ok = c.patterns[i].match(v.text)
		}
	case kindRange:
		ok = c.interval.locate(v) == 0
	case kindNetwork:
		ok = c.network.Contains(v.address())
	case kindPresent:
		ok = v.kind != scalarNull
	case kindAbsent:
	}
	return ok != c.negated
}

// locate narrows a search among sorted values. It returns a negative or a positive number if all values that meet the
// condition come after or before v, and otherwise 0.
func (c *condition) locate(v scalar) int {
	switch {
	case c.negated:
	case c.kind == kindEqual:
		return v.compare(c.value)
	case c.kind == kindRange:
		return c.interval.locate(v)
	case c.kind == kindPattern && !c.patterns[0].ignoreCase: // only anything-but has several patterns
		prefix := c.patterns[0].parts[0]
		v.text = v.text[:min(len(v.text), len(prefix))]
		return v.compare(stringScalar(prefix))
	}
	return 0
}

func parseCondition(element any) (condition, error) {
	object, ok := element.(map[string]any)
	if !ok {
		v, err := parseScalar(element)
		return condition{kind: kindEqual, value: v}, err
	}
	operator, operand, err := onlyMember(object)
	if err != nil {
		return condition{}, err
	}
	switch operator {
	case opAnythingBut:
		c, err := parseAnythingBut(operand)
		c.negated = true
		c.points++
		return c, err
	case opExactly:
		text, ok := operand.(string)
		if !ok {
			return condition{}, invalid("exact match pattern must be a string")
		}
		return condition{kind: kindEqual, value: stringScalar(text)}, nil
	case opPrefix, opSuffix:
		return parseAffix(operator, operand)
	case opIgnoreCase, opWildcard:
		return parsePatterns(operator, []any{operand})
	case opNumeric:
		i, err := parseInterval(operand)
		return condition{kind: kindRange, interval: i}, err
	case opCIDR:
		network, err := parseNetwork(operand)
		return condition{kind: kindNetwork, network: network}, err
	case opExists:
		switch operand {
		case true:
			return condition{kind: kindPresent}, nil
		case false:
			return condition{kind: kindAbsent}, nil
		}
		return condition{}, invalid("exists match pattern must be either true or false.")
	}
	return condition{}, invalid("Unrecognized match type %.100s", operator)
}

func onlyMember(object map[string]any) (key string, value any, err error) {
	if len(object) > 1 {
		return "", nil, invalid("Only one key allowed in match expression")
	}
	for key, value := range object {
		return key, value, nil
	}
	return "", nil, invalid("Match expression name not found")
}

// parseAffix parses the operand of "prefix" or "suffix", which is a string or {"equals-ignore-case": string}.
func parseAffix(operator string, operand any) (condition, error) {
	object, _ := operand.(map[string]any)
	text, ignoreCase := object[opIgnoreCase]
	if !ignoreCase || len(object) > 1 {
		return parsePatterns(operator, []any{operand})
	}

	c, err := parsePatterns(operator, []any{text})
	if err == nil {
		c.patterns[0].ignoreCase = true
	}
	return c, err
}

// parseAnythingBut returns the condition that a value must not meet.
func parseAnythingBut(operand any) (condition, error) {
	switch operand := operand.(type) {
	case string, json.Number:
		return parseSet([]any{operand})
	case []any:
		return parseSet(operand)
	case map[string]any:
		operator, inner, err := onlyMember(operand)
		if err != nil {
			return condition{}, err
		}
		if !slices.Contains([]string{opPrefix, opSuffix, opIgnoreCase, opWildcard}, operator) {
			return condition{}, invalid("Unsupported anything-but pattern: %.100s", operator)
		}
		list, ok := inner.([]any)
		if !ok {
			list = []any{inner}
		}
		for _, element := range list {
			if element == "" && (operator == opPrefix || operator == opSuffix) {
				return condition{}, invalid("Null prefix/suffix not allowed")
			}
		}
		return parsePatterns(operator, list)
	}
	return condition{}, invalid("Value of anything-but must be an array or single string/number value.")
}

func parseSet(list []any) (condition, error) {
	c := condition{kind: kindSet, set: make(map[scalar]bool)}
	kinds := make(map[scalarKind]bool)
	for _, element := range list {
		switch element.(type) {
		case string, json.Number:
		default:
			return condition{}, invalid("Inside anything but list, start|null|boolean is not supported.")
		}
		v, err := parseScalar(element)
		if err != nil {
			return condition{}, err
		}
		c.set[v] = true
		kinds[v.kind] = true
	}
	if len(kinds) != 1 {
		return condition{}, invalid("Inside anything but list, either all values are number or string, mixed type is not supported")
	}
	return c, nil
}

func parsePatterns(operator string, list []any) (condition, error) {
	if len(list) == 0 {
		return condition{}, invalid("Empty arrays are not allowed")
	}
	c := condition{kind: kindPattern, wildcard: operator == opWildcard}
	for _, element := range list {
		text, ok := element.(string)
		if !ok {
			return condition{}, invalid("%s match pattern must be a string", operator)
		}
		p, err := parsePattern(operator, text)
		if err != nil {
			return condition{}, err
		}
		if c.wildcard {
			c.points += p.points()
		}
		c.patterns = append(c.patterns, p)
	}
	return c, nil
}

func parseNetwork(operand any) (netip.Prefix, error) {
	text, ok := operand.(string)
	if !ok {
		return netip.Prefix{}, invalid("prefix match pattern must be a string") // matches AWS's text, which names the wrong operator
	}
	if strings.Count(text, "/") != 1 {
		return netip.Prefix{}, invalid("Malformed CIDR, one '/' required")
	}
	host, mask, _ := strings.Cut(text, "/")
	bits, err := strconv.Atoi(mask)
	if err != nil {
		return netip.Prefix{}, invalid("Malformed CIDR, mask bits must be an integer")
	}
	address, err := netip.ParseAddr(host)
	if err != nil || address.Zone() != "" {
		return netip.Prefix{}, invalid("Nonstandard IP address: %.100s", host)
	}
	network, err := address.Prefix(bits)
	if err != nil {
		return netip.Prefix{}, invalid("Malformed CIDR, mask bits must be from 0 to %d", address.BitLen())
	}
	return network, nil
}
