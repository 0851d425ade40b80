package filter

import (
	"encoding/json"
	"fmt"
	"math"
)

// interval is the operand of "numeric".
type interval struct {
	low, high                 scalar
	excludesLow, excludesHigh bool
}

// locate returns -1 for a value below the interval, 0 for a number in it, and 1 for a value above it.
func (i *interval) locate(v scalar) int {
	if order := v.compare(i.low); order < 0 || (order == 0 && i.excludesLow) {
		return -1
	}
	if order := v.compare(i.high); order > 0 || (order == 0 && i.excludesHigh) {
		return 1
	}
	return 0
}

// parseInterval parses one comparison, or a lower bound followed by an upper bound.
func parseInterval(operand any) (interval, error) {
	list, ok := operand.([]any)
	if !ok {
		return interval{}, invalid("Value of numeric must be an array.")
	}
	if len(list) == 0 {
		return interval{}, invalid("Invalid member in numeric match: ]")
	}
	first, ok := list[0].(string)
	if !ok {
		return interval{}, invalid("Invalid member in numeric match: %.100s", fmt.Sprint(list[0]))
	}
	i := interval{low: scalar{kind: scalarNumber, number: math.Inf(-1)}, high: scalar{kind: scalarNumber, number: math.Inf(1)}}
	bottom, err := i.narrow(first, list[1:])
	if err != nil || len(list) == 2 {
		return i, err
	}
	if first != ">" && first != ">=" {
		return i, invalid("Too many elements in numeric expression")
	}
	second, ok := list[2].(string)
	if !ok {
		return i, invalid("Bad value in numeric range: %.100s", fmt.Sprint(list[2]))
	}
	if second != "<" && second != "<=" {
		return i, invalid("Bad numeric range operator: %.100s", second)
	}
	top, err := i.narrow(second, list[3:])
	switch {
	case err != nil:
		return i, err
	case bottom.compare(top) >= 0:
		return i, invalid("Bottom must be less than top")
	case len(list) > 4:
		return i, invalid("Too many terms in numeric range expression")
	}
	return i, nil
}

// narrow restricts the interval by a comparison such as ">= 5". It takes the number from rest[0], and returns it.
func (i *interval) narrow(operator string, rest []any) (scalar, error) {
	var text json.Number
	if len(rest) > 0 {
		text, _ = rest[0].(json.Number) // stays empty for any other type
	}
	v, err := parseScalar(text)
	name := operator
	switch operator {
	case "=":
		i.low = v
		i.high = v
		name = "equals"
	case ">=", ">":
		i.low = v
		i.excludesLow = operator == ">"
	case "<=", "<":
		i.high = v
		i.excludesHigh = operator == "<"
	default:
		return scalar{}, invalid("Unrecognized numeric range operator: %.100s", operator)
	}
	if text == "" {
		return scalar{}, invalid("Value of %s must be numeric", name)
	}
	return v, err
}
