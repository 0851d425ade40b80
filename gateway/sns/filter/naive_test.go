package filter

import (
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sqsgate/codec"
)

// The naive matcher shares only the recognition of $or with the product. It lists every value of a message, and tries
// every way to assign values to the keys of a valid policy.

type naiveValue struct {
	path      string
	value     any
	objects   map[int]int // for each array around the value, the object that contains the value
	unescaped bool
}

type naiveMessage struct {
	values  []naiveValue
	objects []naiveObject
	arrays  int
}

// naiveObject is an object in an array.
type naiveObject struct {
	path  string
	array int
}

// naiveKey is a member of a policy that is still to be met.
type naiveKey struct {
	parent, name string
	value        any
}

func naiveDecoder(text string) *json.Decoder {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	return d
}

func naiveBody(policy, body string) bool {
	if !json.Valid([]byte(body)) || strings.TrimSpace(body)[0] != '{' {
		return false
	}
	var m naiveMessage
	m.read(naiveDecoder(body), "", map[int]int{}, 0)
	return m.match(policy)
}

// naiveAttributes requires attributes that are valid for their types.
func naiveAttributes(policy string, attributes []codec.Attribute) bool {
	var m naiveMessage
	for _, a := range attributes {
		path, text := a.Name+".", string(a.Value)
		switch a.DataType {
		case "String":
			plain := strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(text)
			m.values = append(m.values, naiveValue{path: path, value: text}, naiveValue{path: path, value: plain, unescaped: true})
		case "Number", "String.Array":
			m.read(naiveDecoder(text), path, map[int]int{}, 0)
		}
	}
	return len(attributes) > 0 && m.match(policy)
}

// read lists the next value. array is the number of the array that directly contains it, or 0.
func (m *naiveMessage) read(d *json.Decoder, path string, objects map[int]int, array int) {
	token, _ := d.Token()
	switch token {
	case json.Delim('{'):
		if array != 0 {
			m.objects = append(m.objects, naiveObject{path, array})
			objects = maps.Clone(objects)
			objects[array] = len(m.objects)
		}
		for d.More() {
			key, _ := d.Token()
			name, _ := key.(string)
			m.read(d, path+name+".", objects, 0)
		}
	case json.Delim('['):
		if array == 0 {
			m.arrays++
			array = m.arrays
		}
		for d.More() {
			m.read(d, path, objects, array)
		}
	default:
		m.values = append(m.values, naiveValue{path: path, value: token, objects: objects})
		return
	}
	_, _ = d.Token()
}

func (m *naiveMessage) match(policy string) bool {
	var root map[string]any
	_ = naiveDecoder(policy).Decode(&root)
	return m.meets(naiveKeys(nil, "", root), map[int]int{})
}

func naiveKeys(rest []naiveKey, parent string, object map[string]any) []naiveKey {
	rest = slices.Clone(rest)
	for name, value := range object {
		rest = append(rest, naiveKey{parent, name, value})
	}
	return rest
}

func (m *naiveMessage) meets(keys []naiveKey, chosen map[int]int) bool {
	if len(keys) == 0 {
		return true
	}
	key, rest := keys[0], keys[1:]
	path := key.parent + key.name + "."
	if object, ok := key.value.(map[string]any); ok {
		return m.meets(naiveKeys(rest, path, object), chosen)
	}
	if objects := alternatives(key.name, key.value); objects != nil {
		return slices.ContainsFunc(objects, func(o map[string]any) bool { return m.meets(naiveKeys(rest, key.parent, o), chosen) })
	}

	list, _ := key.value.([]any)
	for _, condition := range list {
		object, _ := condition.(map[string]any)
		if object["exists"] == false && m.lacks(path) && m.meets(rest, chosen) {
			return true
		}
		for _, v := range m.values {
			ignored := v.unescaped && object["anything-but"] != nil
			if v.path != path || ignored || !naiveCondition(condition, v.value) {
				continue
			}
			if both, ok := naiveChoose(chosen, v.objects); ok && m.meets(rest, both) {
				return true
			}
		}
	}
	return false
}

func naiveChoose(chosen, objects map[int]int) (map[int]int, bool) {
	both := maps.Clone(chosen)
	for array, object := range objects {
		if both[array] != 0 && both[array] != object {
			return nil, false
		}
		both[array] = object
	}
	return both, true
}

func (m *naiveMessage) lacks(path string) bool {
	for i, o := range m.objects {
		inside := func(v naiveValue) bool { return v.path == path && v.objects[o.array] == i+1 }
		if o.path != path && strings.HasPrefix(path, o.path) && !slices.ContainsFunc(m.values, inside) {
			return true
		}
	}
	return !slices.ContainsFunc(m.values, func(v naiveValue) bool { return v.path == path })
}

func naiveCondition(condition, v any) bool {
	switch condition := condition.(type) {
	case []any:
		return slices.ContainsFunc(condition, func(c any) bool { return naiveCondition(c, v) })
	case json.Number:
		return naiveOperator("numeric", []any{"=", condition}, v)
	case map[string]any:
		for operator, operand := range condition {
			return naiveOperator(operator, operand, v)
		}
	}
	return condition == v
}

func naiveOperator(operator string, operand, v any) bool {
	list, isList := operand.([]any)
	switch operator {
	case "exists":
		return operand == true && v != nil
	case "exactly":
		return operand == v
	case "anything-but":
		return !naiveCondition(operand, v)
	case "numeric":
		_, met := v.(json.Number)
		for i := 0; met && i < len(list); i += 2 {
			comparison, _ := list[i].(string)
			met = strings.ContainsRune(comparison, rune("<=>"[1+naiveNumber(v).Cmp(naiveNumber(list[i+1]))]))
		}
		return met
	}
	if isList {
		return slices.ContainsFunc(list, func(one any) bool { return naiveOperator(operator, one, v) })
	}

	flags := "(?s)"
	if object, ok := operand.(map[string]any); ok {
		flags, operand = "(?si)", object["equals-ignore-case"]
	}
	pattern, _ := operand.(string)
	text, isString := v.(string)
	if operator == "cidr" {
		address, _ := netip.ParseAddr(text)
		return netip.MustParsePrefix(pattern).Contains(address)
	}
	quoted := regexp.QuoteMeta(pattern)
	expression := map[string]string{
		"prefix": "^" + quoted, "suffix": quoted + "$", "equals-ignore-case": "(?i)^" + quoted + "$",
		"wildcard": "^" + strings.NewReplacer(`\\\\`, `\\`, `\\\*`, `\*`, `\*`, `.*`).Replace(quoted) + "$",
	}[operator]
	return isString && regexp.MustCompile(flags+expression).MatchString(text)
}

func naiveNumber(v any) *big.Float {
	text, _ := v.(json.Number)
	n, _ := text.Float64()
	if math.Abs(n) < 1<<53 || n < -1<<63 || n > 1<<64 {
		return big.NewFloat(n)
	}
	if strings.ContainsAny(string(text), "eE") {
		text = json.Number(strconv.FormatFloat(n, 'f', -1, 64))
	}
	whole, _ := new(big.Int).SetString(strings.Split(string(text), ".")[0], 10)
	return new(big.Float).SetInt(whole)
}
