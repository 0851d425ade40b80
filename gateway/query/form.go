package query

import (
	"bytes"
	"slices"
	"strconv"

	"sqsgate/gateway/api"
)

const (
	// MaxParameters bounds the parameters of a Query request. A batch of ten with
	// ten attributes each has about 350.
	MaxParameters = 5000
	// MaxMembers bounds the members of one list.
	MaxMembers = 1000
)

// pair is a decoded parameter; value points into the request's buffer.
type pair struct {
	key   string
	value []byte
}

// Form is the parameters of a Query request, in their order.
type Form struct {
	pairs []pair
}

// Parse adds the parameters of b, which it decodes in place.
func (f *Form) Parse(b []byte) error {
	for len(b) > 0 {
		part, rest, _ := bytes.Cut(b, []byte{'&'})
		b = rest
		if len(part) == 0 {
			continue
		}
		if len(f.pairs) == MaxParameters {
			return api.Errorf(api.Serialization, "The request has more than %d parameters.", MaxParameters)
		}
		key, value, _ := bytes.Cut(part, []byte{'='})
		key, okKey := unescape(key)
		value, okValue := unescape(value)
		if !okKey || !okValue {
			return api.Errorf(api.Serialization, "The query string contains a syntax error.")
		}
		f.pairs = append(f.pairs, pair{string(key), value})
	}
	return nil
}

// unescape decodes percent-escapes and plus signs in place.
func unescape(b []byte) ([]byte, bool) {
	same, _, _ := bytes.Cut(b, []byte{'%'}) // two searches are faster than IndexAny, which goes byte by byte
	same, _, _ = bytes.Cut(same, []byte{'+'})
	end := len(same)
	for i := end; i < len(b); {
		switch c := b[i]; c {
		case '+':
			b[end] = ' '
			i++
		case '%':
			if i+2 >= len(b) {
				return nil, false
			}
			value := HexByte(b[i+1], b[i+2])
			if value < 0 {
				return nil, false
			}
			b[end] = byte(value)
			i += 3
		default:
			b[end] = c
			i++
		}
		end++
	}
	return b[:end:end], true
}

// Get returns the last value of a parameter, or "".
func (f *Form) Get(key string) string {
	for _, v := range slices.Backward(f.pairs) {
		if v.key == key {
			return string(v.value)
		}
	}
	return ""
}

// Each calls visit for every parameter.
func (f *Form) Each(visit func(key string, value []byte) error) error {
	for _, p := range f.pairs {
		if err := visit(p.key, p.value); err != nil {
			return err
		}
	}
	return nil
}

// Map reads a map of strings from a parameter that may have any of the given names.
func (f *Form) Map(names ...string) (map[string]string, error) {
	pairs, err := f.Pairs(names...)
	return toMap(pairs), err
}

// Pairs is like Map, but keeps the order of the request and duplicate keys.
func (f *Form) Pairs(names ...string) ([]api.Pair, error) {
	var l List[api.Pair]
	err := f.Each(func(key string, value []byte) error {
		if n, part, ok := Member(key, value, names...); ok {
			return addPair(&l, n, part, value)
		}
		return nil
	})
	return l.members, err
}

// Strings reads a list of strings from a parameter that may have any of the given names.
func (f *Form) Strings(names ...string) ([]string, error) {
	var l List[string]
	err := f.Each(func(key string, value []byte) error {
		if n, _, ok := Member(key, value, names...); ok {
			return AddString(&l, n, value)
		}
		return nil
	})
	return l.Sorted(), err
}

// Int reads an optional integer; an empty one counts as absent.
func (f *Form) Int(to *api.Int, name string) error {
	if value := f.Get(name); value != "" {
		return ParseInt(to, name, []byte(value))
	}
	return nil
}

// ParseInt decodes the value of an integer parameter.
func ParseInt(to *api.Int, parameter string, value []byte) error {
	n, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return api.InvalidValue(parameter, string(value), "Must be an integer.")
	}
	*to = api.Int{Value: n, Set: true}
	return nil
}
