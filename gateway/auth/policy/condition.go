package policy

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// These limit the cost of evaluating a condition. No valid request has more or longer values for a key.
const maxValues, maxValueBytes = 50, 2048

// test reports whether a value of the request matches one value of a condition.
type test func(value string, r *Request) bool

// condition is one entry of a Condition block: an operator, a key and its values.
type condition struct {
	key      string // in lower case
	spelling string // the key as the policy has it
	tests    []test
	// The flag negated is set for operators such as StringNotEquals. With every=true, all of the request's values for the
	// key must match, not just one.
	negated, every bool
	ifAbsent       bool // the result if the request lacks the key
	null           bool // the Null operator: the tests get "true" if the key is absent, and "false" otherwise
	needsAddress   bool // the condition's key or a variable is aws:SourceIp
	invalid        bool
}

func (sc *statementCompiler) newCondition(operator, key string, values []json.RawMessage) (condition, error) {
	name, forAll := strings.CutPrefix(operator, "ForAllValues:")
	name, forAny := strings.CutPrefix(name, "ForAnyValue:")
	name, ifExists := strings.CutSuffix(name, "IfExists")
	compile, negated := operatorOf(name)
	bothQuantifiers := forAll && forAny
	nullIfExists := name == "Null" && ifExists
	if compile == nil || bothQuantifiers || nullIfExists {
		return condition{invalid: true}, fmt.Errorf("invalid condition: the operator %.100q is not supported", operator)
	}
	c := condition{key: strings.ToLower(key), spelling: key, negated: negated, null: name == "Null"}
	c.every = forAll || (negated && !forAny)
	c.ifAbsent = c.every || (ifExists && !forAny)
	keys := []string{key}
	var wanted []string
	for _, raw := range values {
		want := string(raw) // a number or a Boolean
		_ = json.Unmarshal(raw, &want)
		if holdsARN(c.key) {
			want = sc.canonical(want)
		}
		wanted = append(wanted, want)
		t, ok := compile(want, sc.variables)
		if !ok || strings.ContainsRune("[{n", rune(raw[0])) {
			return condition{invalid: true}, fmt.Errorf("invalid condition: %s cannot take the value %.100s", operator, raw)
		}
		p := newPattern(want, true, sc.variables)
		keys = append(keys, p.keys()...)
		if strings.HasPrefix(name, "Arn") && p.spansFields() {
			sc.noteAmbiguity("a wildcard cannot span the fields of an ARN, so %s needs all six in %.100s", operator, raw)
			if sc.matchGivesAccess(negated) {
				continue
			}
			t = p.match
		}
		c.tests = append(c.tests, t)
	}
	if c.key == "aws:currenttime" || c.key == "aws:epochtime" {
		sc.noteDeadlines(wanted)
	}
	if holdsAccount(c.key) {
		sc.noteAccounts(wanted)
		if negated {
			sc.noteExcepted(wanted)
		}
	}
	c.needsAddress = slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, "aws:SourceIp") })
	sc.keys = append(sc.keys, keys...)
	return c, nil
}

// noteDeadlines records when comparisons of the time with the given values can change their result. A request's time has whole
// seconds, so that is at the value, or one second later.
func (sc *statementCompiler) noteDeadlines(values []string) {
	for _, value := range values {
		if seconds, isDate := parseDate(value); isDate {
			at := time.Unix(int64(seconds), 0)
			sc.deadlines = append(sc.deadlines, at, at.Add(time.Second))
		}
	}
}

// holds evaluates the condition for a request. If that is impossible, it returns ifUnknown.
func (c *condition) holds(r *Request, ifUnknown bool) bool {
	tooManyTags := len(r.TagKeys) > maxValues && strings.Contains(c.key, "tag")
	unknownAddress := c.needsAddress && r.Service == "" && !r.SourceIP.IsValid()
	if c.invalid || tooManyTags || unknownAddress {
		return ifUnknown
	}
	values := r.values(c.key, c.spelling, make([]string, 0, 1))
	if c.null {
		values = []string{strconv.FormatBool(len(values) == 0)}
	}
	if len(values) == 0 {
		return c.ifAbsent
	}
	for _, value := range values {
		if len(value) > maxValueBytes {
			return ifUnknown
		}
		if matches := slices.ContainsFunc(c.tests, func(t test) bool { return t(value, r) }) != c.negated; matches != c.every {
			return matches
		}
	}
	return c.every
}

// compiler compiles one value of a condition. It returns false if the operator does not accept the value.
type compiler func(want string, variables bool) (test, bool)

// operatorOf returns the compiler for a condition operator, or nil if it is unknown. For an operator such as
// StringNotEquals, it returns that of StringEquals, with negated=true.
func operatorOf(name string) (compile compiler, negated bool) {
	switch name {
	case "StringEquals", "StringNotEquals":
		compile = func(want string, variables bool) (test, bool) { return newPattern(want, false, variables).match, true }
	case "StringLike", "StringNotLike":
		compile = func(want string, variables bool) (test, bool) { return newPattern(want, true, variables).match, true }
	case "ArnEquals", "ArnNotEquals", "ArnLike", "ArnNotLike":
		compile = func(want string, variables bool) (test, bool) {
			return newPattern(want, true, variables).matchARN, true
		}
	case "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase":
		compile = equalFold
	case "Bool":
		compile = equalBool
	case "Null":
		compile = func(want string, _ bool) (test, bool) { return equalBool(want, false) }
	case "BinaryEquals":
		compile = equalBinary
	case "IpAddress", "NotIpAddress":
		compile = inNetwork
	default:
		if relation, ok := strings.CutPrefix(name, "Numeric"); ok {
			compile = ordered(relation, parseNumber)
		} else if relation, ok := strings.CutPrefix(name, "Date"); ok {
			compile = ordered(relation, parseDate)
		}
	}
	return compile, strings.Contains(name, "Not")
}

func equalFold(want string, variables bool) (test, bool) {
	p := newPattern(want, false, variables)
	return func(value string, r *Request) bool {
		want, ok := p.expand(r)
		return ok && strings.EqualFold(value, want)
	}, true
}

func equalBool(want string, variables bool) (test, bool) {
	t, _ := equalFold(want, variables)
	isBool := strings.EqualFold(want, "true") || strings.EqualFold(want, "false")
	return t, isBool || len(newPattern(want, false, variables).keys()) > 0
}

// equalBinary compares bytes. The policy and the request both have them in base64.
func equalBinary(want string, _ bool) (test, bool) {
	wanted, err := base64.StdEncoding.DecodeString(want)
	return func(value string, _ *Request) bool {
		got, err := base64.StdEncoding.DecodeString(value)
		return err == nil && slices.Equal(got, wanted)
	}, err == nil
}

func inNetwork(want string, _ bool) (test, bool) {
	network, err := netip.ParsePrefix(want)
	if address, notOne := netip.ParseAddr(want); notOne == nil {
		network, err = address.Prefix(address.BitLen())
	}
	return func(value string, _ *Request) bool {
		address, err := netip.ParseAddr(value)
		return err == nil && network.Contains(address)
	}, err == nil
}

// ordered returns the compiler for a numeric or date comparison such as LessThan, or nil if the relation is unknown.
func ordered(relation string, parse func(string) (float64, bool)) compiler {
	signs := map[string][]int{
		"Equals": {0}, "NotEquals": {0}, "LessThan": {-1}, "LessThanEquals": {-1, 0}, "GreaterThan": {1}, "GreaterThanEquals": {1, 0},
	}[relation]
	if signs == nil {
		return nil
	}
	return func(want string, _ bool) (test, bool) {
		limit, ok := parse(want)
		return func(value string, _ *Request) bool {
			n, ok := parse(value)
			return ok && slices.Contains(signs, cmp.Compare(n, limit))
		}, ok
	}
}

func parseNumber(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// parseDate returns the seconds since the epoch of an ISO 8601 date, or of a number of such seconds. A date
// without a zone is in UTC.
func parseDate(text string) (float64, bool) {
	layouts := []string{
		time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05",
		"2006-01-02T15:04Z07:00", "2006-01-02T15:04Z0700", "2006-01-02T15:04",
		time.DateOnly, "2006-01", "2006",
	}
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return float64(t.Unix()), true
		}
	}
	return parseNumber(text)
}
