package query

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"sqsgate/gateway/api"
)

// List collects the members of a list by their numbers. Numbers may have gaps
// and come in any order.
type List[T any] struct {
	numbers []int
	members []T
}

// At returns the member with the given number, and creates it if necessary.
func (l *List[T]) At(number int) (*T, error) {
	if n := len(l.numbers); n > 0 && l.numbers[n-1] == number {
		return &l.members[n-1], nil
	}
	if i := slices.Index(l.numbers, number); i >= 0 {
		return &l.members[i], nil
	}
	if len(l.numbers) == MaxMembers {
		return nil, api.Errorf(api.Serialization, "A list of the request has more than %d members.", MaxMembers)
	}
	var zero T
	l.numbers = append(l.numbers, number)
	l.members = append(l.members, zero)
	return &l.members[len(l.members)-1], nil
}

// Sorted returns the members in the order of their numbers.
func (l *List[T]) Sorted() []T {
	if slices.IsSorted(l.numbers) {
		return l.members
	}
	order := make([]int, len(l.numbers))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return l.numbers[a] - l.numbers[b] })
	out := make([]T, len(order))
	for i, from := range order {
		out[i] = l.members[from]
	}
	return out
}

// Member parses a list item's key, such as "Name.1.rest", if it starts with one of the given names. "member." or
// "entry." may precede the number, and an item without a number counts as the first. It returns false for an empty list
// ("Name=").
func Member(key string, value []byte, names ...string) (number int, rest string, ok bool) {
	name, rest, dotted := strings.Cut(key, ".")
	if !slices.Contains(names, name) {
		return 0, "", false
	}
	if !dotted {
		return 0, "", len(value) > 0
	}
	rest = strings.TrimPrefix(strings.TrimPrefix(rest, "member."), "entry.")
	digits, after, _ := strings.Cut(rest, ".")
	n, err := strconv.Atoi(digits)
	if err != nil || n < 0 {
		return 0, rest, true
	}
	return n, after, true
}

// AddString adds a member of a list of strings.
func AddString(l *List[string], number int, value []byte) error {
	s, err := l.At(number)
	if err == nil {
		*s = string(value)
	}
	return err
}

// addPair sets the key or the value of a numbered map entry. part is "Name", "Key" or "Value".
func addPair(l *List[api.Pair], number int, part string, value []byte) error {
	p, err := l.At(number)
	if err != nil {
		return err
	}
	switch part {
	case "Name", "Key", "key":
		p.Name = string(value)
	case "Value", "value":
		p.Value = string(value)
	}
	return nil
}

func toMap(pairs []api.Pair) map[string]string {
	if len(pairs) == 0 {
		return nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		m[p.Name] = p.Value
	}
	return m
}

// AddAttribute sets one field, such as "Value.DataType", of the message attribute with the given number.
func AddAttribute(l *List[api.Attribute], number int, part string, value []byte) error {
	a, err := l.At(number)
	if err != nil {
		return err
	}
	switch part {
	case "Name":
		a.Name = string(value)
	case "Value.DataType":
		a.DataType = string(value)
	case "Value.StringValue":
		a.Value = value
		a.HasString = true
	case "Value.BinaryValue":
		decoded, err := base64.StdEncoding.AppendDecode(nil, value)
		if err != nil {
			return api.Errorf(api.InvalidParameterValue, "The binary value of a message attribute is not valid base64.")
		}
		a.Value = decoded
		a.HasBinary = true
	default:
		a.HasList = a.HasList || strings.HasPrefix(part, "Value.StringListValue") || strings.HasPrefix(part, "Value.BinaryListValue")
	}
	return nil
}
