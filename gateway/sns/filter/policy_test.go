package filter

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// numbered joins n copies of format, each with its number.
func numbered(format string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(parts, ",")
}

func nested(levels int) string {
	return strings.Repeat(`{"a":`, levels) + `[1]` + strings.Repeat(`}`, levels)
}

const complexText = "Filter policy is too complex"

var rejected = []struct{ policy, want string }{
	{`{invalidjson}`, "failed to parse JSON. invalid character 'i' looking for beginning of object key string"},
	{`{"a":[1]} x`, "failed to parse JSON. Unexpected text after the policy"},
	{` `, "failed to parse JSON. EOF"},
	{"{\"a\":[\"\xff\"]}", "failed to parse JSON. The text is not valid UTF-8"},
	{`["a"]`, "Filter is not an object"},
	{`null`, "Filter is not an object"},
	{`{"a":"b"}`, `"a" must be an object or an array`},
	{`{"a":{"suffix":"b"}}`, `"suffix" must be an object or an array`},
	{`{"a":[]}`, "Empty arrays are not allowed"},
	{`{"a":{}}`, "Empty objects are not allowed"},
	{`{"a":[["b"]]}`, "Match value must be String, number, true, false, or null"},
	{`{"a":[1e999]}`, "Cannot compare number : 1e999"},
	{`{"a":[{}]}`, "Match expression name not found"},
	{`{"a":[{"wrong":true}]}`, "Unrecognized match type wrong"},
	{`{"a":[{"prefix":"a","suffix":"b"}]}`, "Only one key allowed in match expression"},
	{`{"a":[{"prefix":1}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"prefix":{"equals-ignore-case":1}}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"prefix":{"equals-ignore-case":"a","b":"c"}}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"suffix":{"wildcard":"a"}}]}`, "suffix match pattern must be a string"},
	{`{"a":[{"exactly":1}]}`, "exact match pattern must be a string"},
	{`{"a":[{"suffix":["a"]}]}`, "suffix match pattern must be a string"},
	{`{"a":[{"equals-ignore-case":null}]}`, "equals-ignore-case match pattern must be a string"},
	{`{"a":[{"exists":"no"}]}`, "exists match pattern must be either true or false."},
	{`{"a":[{"exists":[]}]}`, "exists match pattern must be either true or false."},

	{`{"a":[{"anything-but":null}]}`, "Value of anything-but must be an array or single string/number value."},
	{`{"a":[{"anything-but":[true]}]}`, "Inside anything but list, start|null|boolean is not supported."},
	{`{"a":[{"anything-but":["a",1]}]}`, "Inside anything but list, either all values are number or string, mixed type is not supported"},
	{`{"a":[{"anything-but":{"exists":false}}]}`, "Unsupported anything-but pattern: exists"},
	{`{"a":[{"anything-but":{"prefix":false}}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"anything-but":{"prefix":[{}]}}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"anything-but":{"prefix":""}}]}`, "Null prefix/suffix not allowed"},
	{`{"a":[{"anything-but":{"suffix":[]}}]}`, "Empty arrays are not allowed"},

	{`{"a":[{"numeric":1}]}`, "Value of numeric must be an array."},
	{`{"a":[{"numeric":[]}]}`, "Invalid member in numeric match: ]"},
	{`{"a":[{"numeric":[1,"<"]}]}`, "Invalid member in numeric match: 1"},
	{`{"a":[{"numeric":["!=",1]}]}`, "Unrecognized numeric range operator: !="},
	{`{"a":[{"numeric":["=","1"]}]}`, "Value of equals must be numeric"},
	{`{"a":[{"numeric":[">"]}]}`, "Value of > must be numeric"},
	{`{"a":[{"numeric":[">",1,"<"]}]}`, "Value of < must be numeric"},
	{`{"a":[{"numeric":["<",1,">",0]}]}`, "Too many elements in numeric expression"},
	{`{"a":[{"numeric":[">",1,2]}]}`, "Bad value in numeric range: 2"},
	{`{"a":[{"numeric":[">",1,">",2]}]}`, "Bad numeric range operator: >"},
	{`{"a":[{"numeric":[">=",1,"<=",1]}]}`, "Bottom must be less than top"},
	{`{"a":[{"numeric":[">",1,"<",2,"<",3]}]}`, "Too many terms in numeric range expression"},

	{`{"a":[{"cidr":["a"]}]}`, "prefix match pattern must be a string"},
	{`{"a":[{"cidr":"10.0.0.1"}]}`, "Malformed CIDR, one '/' required"},
	{`{"a":[{"cidr":"bad-/64filter"}]}`, "Malformed CIDR, mask bits must be an integer"},
	{`{"a":[{"cidr":"xx.11.xx/8"}]}`, "Nonstandard IP address: xx.11.xx"},
	{`{"a":[{"cidr":"10.0.0.0/33"}]}`, "Malformed CIDR, mask bits must be from 0 to 32"},

	{`{"a":[{"wildcard":"abc**def"}]}`, "Consecutive wildcard characters at pos 4"},
	{`{"a":[{"wildcard":"a\\b"}]}`, "Invalid escape character at pos 2"},
	{`{"a":[{"wildcard":"*a*b*c*"}]}`, complexText + ": a pattern can not have more than 3 wildcards"},
	{`{"a":[` + numbered(`{"wildcard":"%d*"}`, 11) + `]}`, complexText + ": wildcard complexity exceeds 100 points"},
	{`{"a":[` + numbered(`{"wildcard":"*%d*"}`, 6) + `]}`, complexText + ": wildcard complexity exceeds 100 points"},

	// Without two objects that have ordinary keys, $or is an ordinary key.
	{`{"$or":[{"a":[1]}]}`, "Unrecognized match type a"},
	{`{"$or":[{"numeric":123},{"prefix":"abc"}]}`, "Value of numeric must be an array."},
	{`{"$or":[{},{}]}`, "Empty objects are not allowed"},

	{`{` + numbered(`"k%d":[1]`, 6) + `}`, "Filter policy can not have more than 5 keys"},
	{`{"x":{` + numbered(`"k%d":[1]`, 6) + `}}`, "Filter policy can not have more than 5 keys"},
	{`{"a":[` + numbered(`%d`, 151) + `]}`, complexText},
	{`{"a":[` + numbered(`%d`, 13) + `],"b":[` + numbered(`%d`, 12) + `]}`, complexText},
	{`{"a":{"b":[` + numbered(`%d`, 76) + `]}}`, complexText},
	{`{"a":[1,2,3,4],"$or":[{"b":[1,2,3,4,5,6]},{"c":[1,2,3,4],"$or":[{"d":[1,2,3,4]},{"e":[1,2,3,4]}]}]}`, complexText},
	{`{"$or":[` + numbered(`{"a":[%d]}`, 151) + `]}`, complexText},
	{`{"a":[{"anything-but":{"prefix":[` + numbered(`"%d"`, 151) + `]}}]}`, complexText},
	{nested(151), complexText},
}

func TestParseRejects(t *testing.T) {
	for _, c := range rejected {
		if p, err := Parse(c.policy, Body); p != nil || err == nil || err.Error() != "FilterPolicy: "+c.want {
			t.Errorf("Parse(%.80s) = %v, want %q", c.policy, err, c.want)
		}
	}
}

func TestMalformedOrIsAnOrdinaryKeyOnlyIfStored(t *testing.T) {
	for policy, body := range map[string]string{
		`{"$or":{"a":[1],"b":[2]}}`:             `{"$or":{"a":1,"b":2}}`,
		`{"$or":["a","b"]}`:                     `{"$or":"b"}`,
		`{"$or":[{"prefix":"a"},"b"]}`:          `{"$or":"b"}`,
		`{"x":{"$or":[{"y":[1]},{"$or":[1]}]}}`: `{"x":{"$or":1}}`,
	} {
		if p, err := Parse(policy, Body); p != nil || !errors.Is(err, ErrMalformedOr) {
			t.Errorf("Parse(%s) = %v, want %v", policy, err, ErrMalformedOr)
		}
		p, err := ParseStored(policy, Body)
		if err != nil || !p.Match([]byte(body), nil) || p.Match([]byte(`{"a":1,"b":2}`), nil) {
			t.Errorf("ParseStored(%s) = %v, want a policy that matches only %s", policy, err, body)
		}
	}
}

func TestParseRejectsLargePolicies(t *testing.T) {
	long := strings.Repeat("k", 200_000)
	for policy, want := range map[string]string{
		`{"a":["` + long + long + `"]}`: "Filter policy is too large: 400010 bytes, at most 262144",
		nested(9000):                    complexText,
		nested(40_000):                  "exceeded max depth",
		strings.Repeat(`{"$or":[{"a":[1]},`, 4000) + `{"a":[1]}` + strings.Repeat(`]}`, 4000): complexText,
		`{"` + long + `":{"$or":[` + numbered(`{"k%d":[1]}`, 75) + `]}}`:                      complexText,
		`{"a":[{"` + long + `":1}]}`: "Unrecognized match type kkk",
	} {
		if _, err := Parse(policy, Body); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 200 {
			t.Errorf("Parse(%.40s) = %.300v, want a short error with %q", policy, err, want)
		}
	}
}

func TestParseAcceptsPoliciesAtTheLimits(t *testing.T) {
	for _, policy := range []string{
		`{` + numbered(`"k%d":[1]`, 5) + `}`,
		`{"a":[` + numbered(`%d`, 150) + `]}`,
		`{"a":[1,2,3],"$or":[{"b":[1,2,3,4,5,6]},{"c":[1,2,3,4],"$or":[{"d":[1,2,3,4]},{"e":[1,2,3,4,5,6,7]}]}]}`,
		`{"a":[{"anything-but":[` + numbered(`%d`, 1000) + `]}]}`,
		`{"a":[` + numbered(`{"wildcard":"%d*"}`, 10) + `]}`,
		`{"a":["` + strings.Repeat("x", maxBytes-10) + `"]}`,
		nested(150),
	} {
		if p, err := Parse(policy, Body); p == nil || err != nil {
			t.Errorf("Parse(%.80s) = %v, %v", policy, p, err)
		}
	}
}

func TestOnlyTheBodyHasNestedKeys(t *testing.T) {
	for _, policy := range []string{nested(2), nested(500), `{"$or":[{"a":[1]},{"b":{"c":[1]}}]}`} {
		_, err := Parse(policy, Attributes)
		if want := "Filter policy scope MessageAttributes does not support nested filter policy"; err == nil || err.Error() != want {
			t.Errorf("Parse(%.40s) = %v, want %q", policy, err, want)
		}
	}
}

func TestEmptyPolicyMatchesEverything(t *testing.T) {
	for _, policy := range []string{"", "{}", " { } "} {
		if p, err := Parse(policy, Body); p != nil || err != nil || !p.Match([]byte("not JSON"), nil) {
			t.Errorf("Parse(%q) = %v, %v", policy, p, err)
		}
	}
}

func TestParseScope(t *testing.T) {
	for text, want := range map[string]Scope{"": Attributes, "MessageAttributes": Attributes, "MessageBody": Body, "messagebody": ""} {
		if got, err := ParseScope(text); got != want || (err != nil) != (want == "") {
			t.Errorf("ParseScope(%q) = %q, %v", text, got, err)
		}
	}
}
