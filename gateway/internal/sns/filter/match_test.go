package filter

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"sqsgate/codec"
)

func mustParse(t testing.TB, policy string, scope Scope) *Policy {
	t.Helper()
	p, err := Parse(policy, scope)
	if err != nil {
		t.Fatalf("Parse(%.80s): %v", policy, err)
	}
	return p
}

// Each row has the conditions of one key, the values that meet them and those that do not. The
// values are separated by spaces.
var conditions = []struct{ list, yes, no string }{
	{`"rugby","tennis"`, `"rugby" "tennis" "\u0072ugby" ["golf","rugby"] [["tennis"]]`, `"Rugby" "rugby2" [] ["golf"] null`},
	{`100,1.5`, `100 100.0 1e2 1.5 1.500001`, `"100" 101 1.50001 true`},
	{`0`, `-0 0.000001`, `false null "0"`},
	{`1700000000001`, `1700000000001`, `1700000000002`},
	{`true`, `true [false,true]`, `false "true" 1`},
	{`null`, `null [null]`, `"null" "" 0 false []`},
	{`""`, `""`, `null "a"`},
	{`"a\"b\\"`, `"a\"b\\"`, `"a"`},
	{`"10.0.0.1"`, `"10.0.0.1"`, `"10.0.0.2"`},
	{`{"prefix":"bas"}`, `"bas" "baseball"`, `"ba" "abas" 1`},
	{`{"suffix":"ball"}`, `"ball" "baseball"`, `"balls"`},
	{`{"equals-ignore-case":"Ärger"}`, `"äRGER"`, `"arger" "ärgern"`},
	{`{"wildcard":"a*b*c"}`, `"abc" "a-c-b-b-c"`, `"acb" "ab" "xabc"`},
	{`{"wildcard":"ab*ba"}`, `"abba"`, `"aba"`},
	{`{"wildcard":"a\\*\\\\"}`, `"a*\\"`, `"ab\\" "A*\\"`},
	{`{"wildcard":"*"}`, `"" "a"`, `1 null`},
	{`{"anything-but":"a"}`, `"b" 1 null ["a","b"]`, `"a" ["a"] []`},
	{`{"anything-but":["a","b"]}`, `"c" ["a","c"]`, `"b" ["a","b"]`},
	{`{"anything-but":[100,500]}`, `101 "100" [100,50]`, `100 5e2`},
	{`{"anything-but":{"prefix":"order-"}}`, `"order" 1`, `"order-1"`},
	{`{"anything-but":{"suffix":["ball","ey"]}}`, `"rugby"`, `"hockey" "baseball"`},
	{`{"anything-but":{"wildcard":"*/lib/*"}}`, `"/usr/bin/a"`, `"/usr/lib/a"`},
	{`{"anything-but":{"equals-ignore-case":["a","b"]}}`, `"c"`, `"B"`},
	{`{"numeric":["=",301.5]}`, `301.5 3.015e2`, `301 "301.5"`},
	{`{"numeric":["<",0]}`, `-0.00001 -1e999`, `0 null`},
	{`{"numeric":[">",0,"<=",150]}`, `0.00001 150 [200,7]`, `0 150.00001 "7"`},
	{`{"numeric":[">=",-1,"<",1]}`, `-1 0`, `1 -1.1`},
	{`{"cidr":"10.0.0.7/24"}`, `"10.0.0.0" "10.0.0.255"`, `"10.0.1.0" "10.0.0.256" "::1" "a" 10`},
	{`{"cidr":"2001:db8:1234:1a00::/64"}`, `"2001:0db8:1234:1a00:0000:0000:0000:0000"`, `"2001:db8:123f:1a01::" "10.0.0.1"`},
	{`{"exists":true}`, `"a" 0 false [1]`, `null "" [] {"b":1}`},
	{`{"exists":false}`, `[] {"b":1}`, `"a" 0 null`},
	{`"a",{"numeric":[">",5]},{"prefix":"x"}`, `"a" 6 "xy"`, `"b" 5`},
}

func TestConditions(t *testing.T) {
	for _, c := range conditions {
		policy := `{"k":[` + c.list + `]}`
		onBody, onAttributes := mustParse(t, policy, Body), mustParse(t, policy, Attributes)
		for values, want := range map[string]bool{c.yes: true, c.no: false} {
			for value := range strings.FieldsSeq(values) {
				if got := onBody.Match([]byte(`{"k":`+value+`}`), nil); got != want {
					t.Errorf("%s on the body value %s = %v", policy, value, got)
				}
				if got := onAttributes.Match(nil, attributes("k", "String.Array", value)); got != want {
					t.Errorf("%s on the array attribute %s = %v", policy, value, got)
				}
			}
		}
	}
}

// attributes builds attributes from triples of name, type and value.
func attributes(triples ...string) (list []codec.Attribute) {
	for i := 0; i < len(triples); i += 3 {
		list = append(list, codec.Attribute{Name: triples[i], DataType: triples[i+1], Value: []byte(triples[i+2])})
	}
	return list
}

func TestMatchAttributes(t *testing.T) {
	for _, c := range []struct {
		policy     string
		attributes []codec.Attribute
		want       bool
	}{
		{`{"a":["x"],"b":[1]}`, attributes("b", "Number", "1.0", "a", "String", "x", "c", "Binary", "\x00"), true},
		{`{"a":["x"],"b":[1]}`, attributes("a", "String", "x"), false},
		{`{"a":[1]}`, attributes("a", "String", "1"), false},
		{`{"a":["1"]}`, attributes("a", "Number", "1"), false},
		{`{"a":[1],"b":["x"]}`, attributes("a", "Number.int", "+1", "b", "String.id", "x"), true},
		{`{"a":["x"]}`, attributes("a", "Binary", "x"), false},
		{`{"a":["x"]}`, attributes("a", "String", `["x"]`), false},
		{`{"a.b":["x"]}`, attributes("a", "String", "y", "a.b", "String", "x"), true},
		{`{"a":[{"anything-but":"x"}]}`, attributes("b", "String", "y"), false},
		{`{"a":[{"anything-but":"x"},{"exists":false}]}`, attributes("b", "String", "y"), true},
		{`{"a":[{"exists":false}]}`, nil, false},
		{`{"a":[null]}`, attributes("b", "String", "y"), false},
		{`{"a":[{"exists":false}]}`, attributes("a", "String.Array", "one hundred"), false},
		{`{"a":[{"anything-but":1}]}`, attributes("a", "Number", "NaN"), false},
		{`{"a":["x"]}`, attributes("a", "String", "x", "b", "String.Array", "["), true},
		{`{"$or":["x"]}`, attributes("$or", "String", "x"), true},
	} {
		if got := mustParse(t, c.policy, Attributes).Match([]byte(`{"a":"x","b":1}`), c.attributes); got != c.want {
			t.Errorf("%s on %s = %v", c.policy, c.attributes, got)
		}
	}
}

const withOr = `{"$or":[{"m":[1]},{"n":[1]}],"d":{"s":[1],"$or":[{"x":[1]},{"y":[1],"$or":[{"z":[1]},{"z":[2]}]}]}}`

var bodies = []struct {
	policy, body string
	want         bool
}{
	{`{"a":{"b":{"c":[1]}}}`, ` { "x" : [ {"a":2}, "}" ] , "a" : {"b":{"c":1}} } `, true},
	{`{"a":{"b":{"c":[1]}}}`, `{"a.b":{"c":1}}`, true},
	{`{"a.b.c":[1]}`, `{"a":{"b.c":1}}`, true},
	{`{"a":{"b":[1]}}`, `{"ab":1,"b":1,"a":1,"c":{"a":{"b":1}}}`, false},
	{`{"a":[1],"a-b":[2],"a.b":[3]}`, `{"a-b":2,"a":[1,{"b":3}]}`, true},
	{`{"":{"":[1]}}`, `{"":{"":1}}`, true},
	{`{"é":[1]}`, `{"\u00e9":1}`, true},
	{`{"R":{"k":[1],"n":[2]}}`, `{"R":[{"k":0},[[{"k":1,"n":2}]]]}`, true},
	{`{"a":{"b":[{"exists":false}]}}`, `{}`, true},
	{`{"a":{"b":[{"exists":false}],"c":[2]}}`, `{"a":[{"b":1,"c":1},{"c":2}]}`, true},
	{`{"a":{"b":[{"exists":false}]}}`, `{"a":[{"c":2},{"b":1}]}`, true},
	{`{"a":{"b":[{"exists":false}]}}`, `{"a":[{"b":1},[{"b":2}],3]}`, false},
	{`{"a":[{"exists":false}]}`, `{"a":[1,{"b":2}]}`, false},
	{`{"a":[{"exists":false}]}`, `not JSON`, false},
	{`{"a":[{"exists":false}]}`, ``, false},
	{`{"a":[1]}`, `[{"a":1}]`, false},
	{`{"a":[1]}`, `{"a":1,`, false},
	{withOr, `{"m":1,"d":{"s":1,"x":1}}`, true},
	{withOr, `{"n":1,"d":{"s":1,"y":1,"z":2}}`, true},
	{withOr, `{"n":1,"d":{"s":1,"y":1,"z":3}}`, false},
	{withOr, `{"d":{"s":1,"x":1}}`, false},
	{withOr, `{"m":1,"d":{"x":1}}`, false},
	{withOr, `{"m":1,"x":1,"d":{"s":1}}`, false},
}

func TestMatchBody(t *testing.T) {
	for _, c := range bodies {
		if got := mustParse(t, c.policy, Body).Match([]byte(c.body), attributes("a", "Number", "1")); got != c.want {
			t.Errorf("%s on %s = %v", c.policy, c.body, got)
		}
	}
}

// With backtracking, a product of arrays or a comparison of whole paths, these would take minutes or never end.
func TestMatchIsLinear(t *testing.T) {
	long := strings.Repeat("a", 100_000)
	for name, c := range map[string]struct {
		policy, body string
		want         bool
	}{
		"wildcards":   {`{"k":[{"wildcard":"*a*a*b"}]}`, `{"k":"` + long + `"}`, false},
		"many arrays": {`{"k99":[2]}`, `{` + numbered(`"k%d":[1,2]`, 100) + `}`, true},
		"long path":   {`{"` + long + `":{"b":[1]}}`, `{"` + long + `":{` + strings.Repeat(`"b":0,`, 20_000) + `"b":1}}`, true},
		"long lists":  {`{"k":[{"anything-but":[` + numbered("%d", 20_000) + `]}]}`, `{"k":[` + numbered("%d", 20_001) + `]}`, true},
		"deep body":   {`{"k":[1]}`, `{"k":` + strings.Repeat("[", 9000) + "1" + strings.Repeat("]", 9000) + `}`, true},
		"too deep":    {`{"k":[1]}`, `{"k":` + strings.Repeat("[", 50_000) + "1" + strings.Repeat("]", 50_000) + `}`, false},
	} {
		if got := mustParse(t, c.policy, Body).Match([]byte(c.body), nil); got != c.want {
			t.Errorf("%s: match = %v", name, got)
		}
	}
}

// FuzzMatch compares the cursor and the path search with a search of the decoded body.
func FuzzMatch(f *testing.F) {
	for _, c := range bodies {
		f.Add(c.policy, []byte(c.body))
	}
	for _, c := range conditions {
		f.Add(`{"k":[`+c.list+`]}`, []byte(`{"k":[`+strings.ReplaceAll(c.no, " ", ",")+`]}`))
	}
	for _, c := range rejected {
		f.Add(c.policy, []byte(`{}`))
	}
	f.Fuzz(func(t *testing.T, policy string, body []byte) {
		if p, err := Parse(policy, Attributes); err == nil {
			p.Match(nil, attributes("k", "String.Array", string(body), "a", "Number", string(body)))
		}
		p, err := Parse(policy, Body)
		if err != nil || p == nil {
			return
		}
		got, want := p.Match(body, nil), false
		if json.Valid(body) && bytes.TrimSpace(body)[0] == '{' {
			if !utf8.Valid(body) {
				return // the decoder replaces invalid bytes
			}
			m := matcher{states: make([]termState, p.terms)}
			d := json.NewDecoder(bytes.NewReader(body))
			d.UseNumber()
			visit(d, "", p, &m)
			want = m.holds(&p.root)
		}
		if got != want {
			t.Errorf("%s on %s = %v", policy, body, got)
		}
	})
}

// visit tests each scalar of the next value, which must be valid. It returns their paths, and
// whether the value is an object.
func visit(d *json.Decoder, path string, p *Policy, m *matcher) (paths []string, isObject bool) {
	token, _ := d.Token()
	if token != json.Delim('{') && token != json.Delim('[') {
		v, _ := parseScalar(token)
		if n, ok := token.(json.Number); ok {
			v, _ = numberScalar(string(n))
		}
		for _, field := range p.fields {
			if field.path == path {
				m.test(field.terms, v)
			}
		}
		return []string{path}, false
	}
	for isObject = token == json.Delim('{'); d.More(); {
		below := path
		if isObject {
			key, _ := d.Token()
			name, _ := key.(string)
			below += name + "."
		}
		found, object := visit(d, below, p, m)
		paths = append(paths, found...)
		for _, field := range p.fields {
			lacks := !isObject && object && field.path != path && strings.HasPrefix(field.path, path) && !slices.Contains(found, field.path)
			for _, t := range field.terms {
				m.states[t.index].met = m.states[t.index].met || lacks && t.absent
			}
		}
	}
	_, _ = d.Token()
	return paths, isObject
}
