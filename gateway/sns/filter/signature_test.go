package filter

import (
	"fmt"
	"testing"

	"sqsgate/codec"
)

func TestSignatureRulesOutNoMatch(t *testing.T) {
	text := func(name, value string) codec.Attribute {
		return codec.Attribute{Name: name, DataType: "String", Value: []byte(value)}
	}
	for policy, attributes := range map[string][]codec.Attribute{
		`{"a":["x","y"]}`:                    {text("a", "y")},
		`{"a":["x"],"b":[{"prefix":"y"}]}`:   {text("a", "x"), text("b", "yz")},
		`{"a":["x",{"exists":false}]}`:       {text("b", "z")},
		`{"a":[{"anything-but":"x"}]}`:       {text("a", "y")},
		`{"a":[{"equals-ignore-case":"X"}]}`: {text("a", "x")},
		`{"$or":[{"a":["x"]},{"b":["y"]}]}`:  {text("b", "y")},
		`{"$or":[{"a":["x"]},{"b":[5]}]}`:    {{Name: "b", DataType: "Number", Value: []byte("5.0")}},
		`{"a":["x"]}`:                        {{Name: "a", DataType: "String.Array", Value: []byte(`["w","x"]`)}},
	} {
		p, err := Parse(policy, Attributes)
		if err != nil {
			t.Fatal(err)
		}
		if !p.Match(nil, attributes) || p.Signature(Attributes)&SignatureOf(attributes) == 0 {
			t.Errorf("%s: matches %v, signatures %x and %x", policy, p.Match(nil, attributes), p.Signature(Attributes), SignatureOf(attributes))
		}
	}
}

func TestSignatureRulesOutMostPolicies(t *testing.T) {
	message, left := SignatureOf([]codec.Attribute{{Name: "a", DataType: "String", Value: []byte("0")}}), 0
	for n := range 1000 {
		p, err := Parse(fmt.Sprintf(`{"a":["%d"],"b":[{"exists":false}]}`, n), Attributes)
		if err != nil {
			t.Fatal(err)
		}
		if p.Signature(Attributes)&message != 0 {
			left++
		}
	}
	if left == 0 || left > 40 {
		t.Errorf("%d of 1000 policies remain", left)
	}
}
