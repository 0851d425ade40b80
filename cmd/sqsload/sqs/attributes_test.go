package sqs

import (
	"strings"
	"testing"

	"sqsgate/codec"
)

func TestAttributesAreEncodedAndVerified(t *testing.T) {
	sent := []codec.Attribute{
		{Name: "b", DataType: "Binary", Value: []byte{0, 255}},
		{Name: "n", DataType: "Number", Value: []byte("1.50")},
		{Name: "s", DataType: "String", Value: []byte(`"ü`)},
	}
	const members = `"MessageAttributes":{"b":{"DataType":"Binary","BinaryValue":"AP8="},"n":{"DataType":"Number","StringValue":"1.50"},` +
		`"s":{"DataType":"String","StringValue":"\"ü"}},`
	const trace = `"MessageSystemAttributes":{"AWSTraceHeader":{"DataType":"String","StringValue":"Root=1"}},`
	if got := string(EncodeAttributes(sent, "Root=1")); got != members+trace {
		t.Errorf("got the members %s", got)
	}

	for change, want := range map[[2]string]bool{
		{"", ""}:        true,
		{"1.50", "1.5"}: true,
		{`"AP8="`, `"AP8=","StringValue":null,"StringListValues":[]`}: true,

		{"1.50", "1.6"}:                 false,
		{"AP8=", "AP4="}:                false,
		{"ü", "u"}:                      false,
		{`"s"`, `"t"`}:                  false,
		{`"String"`, `"String.x"`}:      false,
		{"MessageAttributes", "Others"}: false,
	} {
		response := "{" + strings.Replace(members, change[0], change[1], 1) + `"Body":"b"}`
		if got := message(&scanner{data: []byte(response)}, new(digests)).HasAttributes(sent); got != want {
			t.Errorf("%s: got %t", response, got)
		}
	}
}
