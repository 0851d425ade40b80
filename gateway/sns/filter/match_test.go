package filter

import (
	"encoding/json"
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
	{`100,1.5`, `100 100.0 1e2 1.5 15E-1`, `"100" 101 1.500001 true`},
	{`0`, `-0 -0.0 0e5`, `0.000001 -1e-300 false null "0"`},
	{`-0.0`, `0`, `1e-9`},
	{`0.1`, `0.10000000000000001 1e-1`, `0.1000001`},
	{`9007199254740993`, `9007199254740993 9007199254740993.0`, `9007199254740992 -9007199254740993 "9007199254740993"`},
	{`1234567890123456789`, `1.234567890123456789E+18`, `1.234567890123456788E+18`},
	{`1e19`, `10000000000000000000 10E18`, `9999999999999999999 10000000000000000001`},
	{`18446744073709551615,-9223372036854775808`, `18446744073709551615 -9223372036854775808`, `18446744073709551614 -9223372036854775807`},
	{`1.2345678901234568e22,-1.2345678901234567e19`, `12345678901234567890123 -12345678901234567890`, `1.234567890123457e22`},
	{`{"exactly":"memo"}`, `"memo"`, `"Memo" "memos"`},
	{`{"prefix":{"equals-ignore-case":"kä-"}}`, `"KÄ-7" "kä-" "\u212aÄ-"`, `"kä" "akä-" "" 1`},
	{`{"suffix":{"equals-ignore-case":".äk"}}`, `"a.ÄK" ".äk" "a.ä\u212a"`, `"äk" ".äka" "" 1`},
	{`{"anything-but":[0,0.731502,9007199254740993]}`, `0.000001 0.731504 9007199254740992`, `-0 731502e-6 9007199254740993`},
	{`{"numeric":["=",0.731502]}`, `0.731502`, `0.731504 0.7315021`},
	{`{"numeric":[">",0]}`, `0.000003 5e-324 1e999`, `0 -0 "a"`},
	{`{"numeric":[">",1e-7,"<",3e-7]}`, `2e-7`, `1e-7 3e-7 0`},
	{`{"numeric":[">=",1e-7,"<=",3e-7]}`, `1e-7 3e-7`, `0.9e-7 3.1e-7`},
	{`{"numeric":[">",9999999999999999999]}`, `10000000000000000000 1e19`, `9999999999999999999 9999999999999999998`},
	{`{"numeric":["<",-9007199254740992]}`, `-9007199254740993`, `-9007199254740992 9007199254740993`},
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
	{`{"exists":true}`, `"a" "" 0 false [1]`, `null [] {"b":1}`},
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
				if _, isNumber := numberScalar(value); isNumber && onAttributes.Match(nil, attributes("k", "Number", value)) != want {
					t.Errorf("%s on the number attribute %s = %v", policy, value, !want)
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
		{`{"$or":[{"prefix":"x"}]}`, attributes("$or", "String", "x"), true},
		{`{"$or":[{"exactly":["x"]},{"b":["y"]}]}`, attributes("exactly", "String", "x"), true},
		{`{"a":[9007199254740993]}`, attributes("a", "Number", "+09007199254740993"), true},

		// A publisher may have escaped quotes and backslashes.
		{`{"a":["A\\B"]}`, attributes("a", "String", `A\B`), true},
		{`{"a":["A\\B"]}`, attributes("a", "String", `A\\B`), true},
		{`{"a":["A\\\\B"]}`, attributes("a", "String", `A\\B`), true},
		{`{"a":["A\\B"]}`, attributes("a", "String", `A\\\\B`), false},
		{`{"a":["AB"]}`, attributes("a", "String", `A\B`), false},
		{`{"a":["15\"\\"]}`, attributes("a", "String", `15\"\`), true},
		{`{"a":[{"prefix":"A\\B"}]}`, attributes("a", "String", `A\\B\\C`), true},
		{`{"a":[{"anything-but":"A\\B"}]}`, attributes("a", "String", `A\\B`), true},
		{`{"a":[{"anything-but":"A\\\\B"}]}`, attributes("a", "String", `A\\B`), false},
	} {
		p := mustParse(t, c.policy, Attributes)
		if got := p.Match([]byte(`{"a":"x","b":1}`), c.attributes); got != c.want {
			t.Errorf("%s on %s = %v", c.policy, c.attributes, got)
		}
		if c.want && p.Signature(Attributes)&SignatureOf(c.attributes) == 0 {
			t.Errorf("the signature of %s rules out %s", c.policy, c.attributes)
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
	{`{"R":{"k":[1],"n":[2]}}`, `{"R":[{"k":1},{"n":2}]}`, false},
	{`{"R":{"k":[1],"n":[2]}}`, `{"R":[[{"k":1,"n":0},{"k":0,"n":2}]]}`, false},
	{`{"R":{"k":[1],"n":[2]}}`, `{"R":[{"k":1},{"n":2},{"k":[0,1],"n":[2,0]}]}`, true},
	{`{"R":{"k":[1],"n":[2]}}`, `{"R":[{"k":1}],"R":[{"n":2}]}`, true},
	{`{"R.k":[1],"R.n":[2]}`, `{"R":[{"k":1},{"n":2}]}`, false},
	{`{"R":{"k":[1]},"S":{"n":[2]}}`, `{"R":[{"k":0},{"k":1}],"S":[{"n":2},{"n":0}]}`, true},
	{`{"R":{"k":[1],"S":{"n":[2]}}}`, `{"R":[{"k":1,"S":[{"n":0},{"n":2}]}]}`, true},
	{`{"R":{"k":[1],"S":{"n":[2]}}}`, `{"R":[{"k":1,"S":[{"n":0}]},{"S":[{"n":2}]}]}`, false},
	{`{"R":{"k":[1],"$or":[{"m":[1]},{"n":[1]}]}}`, `{"R":[{"k":1},{"m":1,"n":1}]}`, false},
	{`{"R":{"k":[1],"$or":[{"m":[1]},{"n":[1]}]}}`, `{"R":[{"m":1},{"k":1,"n":1}]}`, true},
	{`{"R":{"a":[1],"b":[1],"c":[1],"d":[1],"e":[1]}}`, `{"R":[{"a":1},{"a":1,"b":1,"c":1,"d":1,"e":1}]}`, true},
	{`{"R":{"a":[1],"b":[1],"c":[1],"d":[1],"e":[1]}}`, `{"R":[{"a":1},{"b":1,"c":1,"d":1,"e":1}]}`, false},
	{`{"a":{"b":[{"exists":false}],"c":[2]}}`, `{"a":[{"b":1,"c":2},{"c":1}]}`, true},
	{`{"a":["A\\B"]}`, `{"a":"A\\\\B"}`, false},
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
		"wildcards":    {`{"k":[{"wildcard":"*a*a*b"}]}`, `{"k":"` + long + `"}`, false},
		"many arrays":  {`{"k99":[2]}`, `{` + numbered(`"k%d":[1,2]`, 100) + `}`, true},
		"long path":    {`{"` + long + `":{"b":[1]}}`, `{"` + long + `":{` + strings.Repeat(`"b":0,`, 20_000) + `"b":1}}`, true},
		"long lists":   {`{"k":[{"anything-but":[` + numbered("%d", 20_000) + `]}]}`, `{"k":[` + numbered("%d", 20_001) + `]}`, true},
		"many objects": {`{"k":{"a":[1],"b":[1]}}`, `{"k":[` + strings.Repeat(`{"a":1},{"b":1},`, 20_000) + `{}]}`, false},
		"deep body":    {`{"k":[1]}`, `{"k":` + strings.Repeat("[", 9000) + "1" + strings.Repeat("]", 9000) + `}`, true},
		"too deep":     {`{"k":[1]}`, `{"k":` + strings.Repeat("[", 50_000) + "1" + strings.Repeat("]", 50_000) + `}`, false},
	} {
		if got := mustParse(t, c.policy, Body).Match([]byte(c.body), nil); got != c.want {
			t.Errorf("%s: match = %v", name, got)
		}
	}
}

func TestBodyWithTooManyValuesIsDeliveredButNotSelected(t *testing.T) {
	p := mustParse(t, `{"k":[1]}`, Body)
	for zeros, want := range map[int]bool{1<<19 - 1: false, 1<<19 + 1: true} {
		body := []byte(`{"k":[` + strings.Repeat("0,", zeros-1) + `0]}`)
		if got := p.Match(body, nil); got != want || p.Selects(body) {
			t.Errorf("%d values: match = %v, want %v; selected = %v", zeros, got, want, p.Selects(body))
		}
	}
}

func TestDocumentKeepsOnlyTheTestedValues(t *testing.T) {
	fields := fieldsOf([]*Policy{nil, mustParse(t, `{"tenant":["a"],"items":{"gift":[true]}}`, Body), mustParse(t, `{"note":["a"]}`, Attributes)})
	d := fields.Read([]byte(`{"tenant":"a","note":"` + strings.Repeat("x", 9000) + `","items":[` + numbered(`{"sku":[%d]}`, 9000) + `]}`))
	if d.Bytes() > 256 || d.Weight() != 3 {
		t.Errorf("the document has %d bytes and the weight %d, want those of one short value", d.Bytes(), d.Weight())
	}

	for policy, want := range map[string]bool{`{"tenant":[1]}`: true, `{"tenant":[{"exists":false}]}`: false, `{"tenant":[1],"note":[1]}`: false} {
		if got := d.Covers(mustParse(t, policy, Body)); got != want || d.Covers(mustParse(t, policy, Attributes)) {
			t.Errorf("Covers(%s) = %v, want %v, and only for the body", policy, got, want)
		}
	}
}

func TestDocumentOfALongArrayIsCompact(t *testing.T) {
	const count = 30_000
	fields := fieldsOf([]*Policy{mustParse(t, `{"k":[1]}`, Body)})
	body := []byte(`{"k":[` + numbered("%d", count) + `]}`)
	if got := fields.Read(body).Bytes(); got > 17*count {
		t.Errorf("%d numbers take %d bytes", count, got)
	}
}

func TestValuesSurvivePacking(t *testing.T) {
	tokens := []string{`null`, `true`, `false`, `""`, `"text"`, `0`, `-1.5`, `1e999`, `9007199254740993`, `-9223372036854775807`, `"last"`}
	values := make([]value, len(tokens))
	var texts []byte
	for i, token := range tokens {
		values[i], texts = pack(tokenScalar([]byte(token)), int32(i), top, texts)
	}

	for i, token := range tokens {
		if got := values[i].unpack(string(texts)); got != tokenScalar([]byte(token)) || values[i].field() != int32(i) {
			t.Errorf("%s has become %+v in field %d", token, got, values[i].field())
		}
	}
}

// FuzzMatch compares the matcher with the naive one.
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
		got := p.Match(body, nil)
		if json.Valid(body) && (!utf8.Valid(body) || len(body) > 200) {
			return // The naive matcher replaces invalid bytes, and its time is not linear.
		}
		if got != naiveBody(policy, string(body)) {
			t.Errorf("%s on %s = %v", policy, body, got)
		}
	})
}
