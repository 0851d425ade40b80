package filter

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sqsgate/codec"
)

// generator draws from few keys and values, so that policies often match.
type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// list joins from low to high results of next.
func (g generator) list(low, high int, next func() string) string {
	parts := make([]string, low+g.IntN(high-low+1))
	for i := range parts {
		parts[i] = next()
	}
	return strings.Join(parts, ",")
}

func (g generator) key() string {
	return g.pick(`"a"`, `"a"`, `"\u0061"`, `"b"`, `"b"`, `"c"`, `"a.b"`)
}

func (g generator) text() string {
	return g.pick(`""`, `"x"`, `"x"`, `"xy"`, `"X"`, `"y"`, `"x\\y"`, `"x\\\\y"`, `"\"]"`, `"\\\"]"`, `"10.0.0.1"`)
}

func (g generator) number() string {
	return g.pick(`0`, `-0`, `1`, `1.0`, `1e-6`, `0.000002`, `9007199254740992`, `9007199254740993`, `-9007199254740993`, `-9.007199254740992e15`)
}

func (g generator) scalar() string {
	return g.pick(g.text(), g.text(), g.number(), g.number(), g.pick(`null`, `true`, `false`))
}

func (g generator) condition() string {
	switch g.IntN(8) {
	case 0:
		return `{"exists":` + g.pick("true", "true", "false") + `}`
	case 1:
		return `{"anything-but":` + g.pick(g.text(), g.number(), `["x","y"]`, `{"prefix":["x","1"]}`) + `}`
	case 2:
		return `{"numeric":["` + g.pick("=", "<", "<=", ">", ">=") + `",` + g.number() + `]}`
	case 3:
		return `{"` + g.pick("prefix", "suffix", "exactly", "equals-ignore-case") + `":` + g.text() + `}`
	case 4:
		return `{"` + g.pick("prefix", "suffix") + `":{"equals-ignore-case":` + g.text() + `}}`
	case 5:
		return g.pick(`{"wildcard":"x*y"}`, `{"wildcard":"*"}`, `{"cidr":"10.0.0.0/8"}`, `{"numeric":[">",0,"<=",1]}`)
	}
	return g.scalar()
}

func (g generator) policy(depth int, scope Scope) string {
	return "{" + g.list(1, 2, func() string {
		switch n := g.IntN(6); {
		case depth > 0 && n == 0:
			return `"$or":[` + g.list(2, 3, func() string { return g.policy(depth-1, scope) }) + `]`
		case depth > 0 && n < 4 && scope == Body:
			return g.key() + ":" + g.policy(depth-1, scope)
		}
		return g.key() + ":[" + g.list(1, 3, g.condition) + "]"
	}) + "}"
}

// object can repeat a key.
func (g generator) object(depth int) string {
	return "{" + g.list(0, 4, func() string { return g.key() + g.pick(":", " : ") + g.value(depth) }) + "}"
}

func (g generator) value(depth int) string {
	if depth == 0 {
		return g.scalar()
	}
	switch g.IntN(6) {
	case 0:
		return g.object(depth - 1)
	case 1:
		return "[" + g.list(0, 4, func() string { return g.value(depth - 1) }) + "]"
	case 2, 3, 4:
		return "[" + g.list(1, 4, func() string { return g.object(depth - 1) }) + "]"
	}
	return g.scalar()
}

func (g generator) attributes() (list []codec.Attribute) {
	for _, name := range []string{"a", "b", "c", "a.b"} {
		var text string
		_ = json.Unmarshal([]byte(g.text()), &text)
		list = append(list, [][]codec.Attribute{
			nil,
			attributes(name, "String", text),
			attributes(name, "String", text),
			attributes(name, "Number", g.number()),
			attributes(name, g.pick("String.Array", "Binary"), "["+g.list(0, 3, g.scalar)+"]"),
		}[g.IntN(5)]...)
	}
	return list
}

// policies returns the texts of valid policies, and the parsed policies.
func (g generator) policies(count int, scope Scope) (texts []string, parsed []*Policy) {
	for range count {
		text := g.policy(2, scope)
		if p, err := Parse(text, scope); err == nil { // Some exceed a limit.
			texts = append(texts, text)
			parsed = append(parsed, p)
		}
	}
	return texts, parsed
}

func wantBothResults(t *testing.T, results map[bool]int) {
	t.Helper()
	if min(results[true], results[false]) < 500 {
		t.Errorf("got the results %v, want at least 500 of each", results)
	}
}

// A document is read for some of the policies, as when subscriptions change while it is cached.
func TestSharedDocumentAgreesWithTheNaiveMatcher(t *testing.T) {
	results := map[bool]int{}
	for seed := range uint64(30) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		texts, policies := g.policies(50, Body)
		known := 1 + g.IntN(len(policies))
		fields := fieldsOf(slices.Repeat(policies[:known], 1+sortedTerms*g.IntN(2)))

		for range 4 {
			body := g.object(2)
			shared := fields.Read([]byte(body))
			for i, p := range policies {
				want := naiveBody(texts[i], body)
				results[want]++
				if got := p.Match([]byte(body), nil); got != want || p.Selects([]byte(body)) != want {
					t.Fatalf("seed %d: %s on %s = %v", seed, texts[i], body, got)
				}
				if covers := shared.Covers(p); (i < known && !covers) || (covers && shared.Match(p) != want) {
					t.Fatalf("seed %d: %s on the shared %s: covered = %v, want the result %v", seed, texts[i], body, covers, want)
				}
				if want && shared.Covers(p) && p.Signature(Body)&shared.Signature() == 0 {
					t.Fatalf("seed %d: the signature of %s rules out %s", seed, texts[i], body)
				}
				if p.Signature(Attributes)&SignatureOf(nil) == 0 {
					t.Fatalf("seed %d: the signature of %s rules out a body", seed, texts[i])
				}
			}
		}
	}
	wantBothResults(t, results)
}

func TestAttributesAndSignaturesAgreeWithTheNaiveMatcher(t *testing.T) {
	results := map[bool]int{}
	for seed := range uint64(20) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		texts, policies := g.policies(30, Attributes)

		for range 10 {
			list := g.attributes()
			for i, p := range policies {
				want := naiveAttributes(texts[i], list)
				results[want]++
				if got := p.Match(nil, list); got != want {
					t.Fatalf("seed %d: %s on %s = %v", seed, texts[i], list, got)
				}
				if want && p.Signature(Attributes)&SignatureOf(list) == 0 {
					t.Fatalf("seed %d: the signature of %s rules out %s", seed, texts[i], list)
				}
			}
		}
	}
	wantBothResults(t, results)
}
