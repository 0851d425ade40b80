package payload

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
)

// exported is a line of `sqsgate peek --json`, with a member that a later release might add.
const exported = `{"id":"1","future":true,"attributes":[],"body":{"text":"paid","size":4,"stored_size":4.0}}`

func export(t *testing.T, m operator.Message) string {
	t.Helper()
	line, err := json.Marshal(m)
	testcheck.Must(t, err)
	return string(line)
}

// withAttributes returns a user's line with numbered attributes.
func withAttributes(count int) string {
	var attributes []string
	for i := range count {
		attributes = append(attributes, fmt.Sprintf(`{"name":"h%d","value":"v"}`, i))
	}
	return `{"body":{"text":"b"},"attributes":[` + strings.Join(attributes, ",") + `]}`
}

func withAttribute(members string) string {
	return `{"body":{"text":"b"},"attributes":[{` + members + `}]}`
}

func TestReadMessages(t *testing.T) {
	full := export(t, operator.Message{
		Body: operator.Body{Text: "Zürich\n", Encoding: "zstd"}, TraceHeader: "Root=1", DeduplicationID: "d", Group: "g",
		Attributes: []operator.MessageAttribute{{Name: "n", Type: "Number.int", Value: "7"}, {Name: "raw", Type: "Binary.png", Value: "AP8="}},
	})
	foreign := export(t, operator.Message{
		Body:     operator.Body{Binary: []byte{255}},
		Metadata: []operator.MetadataItem{{Key: "application:tenant", Value: "/w==", Base64: true}, {Key: "e"}},
	})

	got, err := ReadMessages(writeFile(t, strings.Join([]string{exported, "", withAttributes(1), full, foreign}, "\r\n")))
	testcheck.Must(t, err)
	want := []Line{
		{Number: 1, Body: []byte("paid")},
		{Number: 3, Body: []byte("b"), Attributes: []codec.Attribute{{Name: "h0", DataType: "String", Value: []byte("v")}}},
		{Number: 4, Body: []byte("Zürich\n"), TraceHeader: "Root=1", DeduplicationID: "d", Attributes: []codec.Attribute{
			{Name: "n", DataType: "Number.int", Value: []byte("7")}, {Name: "raw", DataType: "Binary.png", Value: []byte{0, 255}},
		}},
		{
			Number: 5, Body: []byte{255}, TopicOnly: `has the header "application:tenant", but SQS forbids its name, its repetition or its empty value`,
			Attributes: []codec.Attribute{{Name: "sqsload0__________", DataType: "Binary", Value: []byte{255}}, {Name: "sqsload1", DataType: "String", Value: []byte("-")}},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the lines (-want +got):\n%s", diff)
	}
}

func TestLinesThatNeedTheTopicAPI(t *testing.T) {
	for text, want := range map[string]string{
		withAttributes(10):                                               "",
		withAttributes(11):                                               "has 11 attributes, but SQS allows 10",
		withAttributes(maxAttributes):                                    "has 100 attributes",
		`{"body":{"text":""}}`:                                           "empty body",
		`{"body":{"text":"\u0001"}}`:                                     "control character",
		`{"body":{"base64":"/w=="}}`:                                     "is binary",
		withAttribute(`"name":"a:b","value":"v"`):                        `header "a:b"`,
		withAttribute(`"name":"a"`):                                      `header "a"`,
		withAttribute(`"name":"a","value":"1"},{"name":"a","value":"2"`): `header "a"`,
	} {
		lines, err := ReadMessages(writeFile(t, text))
		testcheck.Must(t, err)
		if got := lines[0].TopicOnly; !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%.80s: got the reason %q, want %q", text, got, want)
		}
	}
}

func TestReadMessagesNamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		`{"order":1}`:                       `line 1 has the unknown member "/order"`,
		`"text"`:                            "pass plain bodies with --body-file",
		`{}`:                                "has no body",
		`{"body":"b"}`:                      `wrong kind of value at "/body"`,
		`{"body":{"text":"b"},"headers":1}`: `unknown member "/headers"`,
		`{"body":{"text":"a","text":"b"}}`:  "is not valid JSON",
		`{"body":{"base64":"!"}}`:           `wrong kind of value at "/body/base64"`,
		"{\"body\":{\"text\":\"\xfc\"}}":    "is not UTF-8",
		exported + "\n" + exported[:60]:     "line 2 is not one JSON value, because the file is truncated",
		"{\"body\":{\"text\":\"\xc3":        "the file is truncated",
		"\x1f\x8b\x08\x00":                  "compressed with gzip",
		withAttributes(maxAttributes + 1):   "at most 100",

		withAttribute(`"value":"v"`):                            "without a name",
		withAttribute(`"name":"n","type":"Number","value":"x"`): `invalid attribute "n"`,
		withAttribute(`"name":"n","type":"Text","value":"x"`):   `invalid attribute "n"`,
		withAttribute(`"name":"n","type":"Binary","value":"!"`): "not base64",

		withAttribute(`"name":"n","value":"` + strings.Repeat("x", MaxBody-7) + `"`): "has 1048577 bytes",

		export(t, operator.Message{Body: operator.Body{Text: "b", Truncated: true}}):                       "--body-limit 2MiB",
		export(t, operator.Message{MetadataOmitted: 1}):                                                    "truncated metadata",
		export(t, operator.Message{Attributes: []operator.MessageAttribute{{Name: "n", Truncated: true}}}): `truncated value in the attribute "n"`,
	} {
		_, err := ReadMessages(writeFile(t, text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: got %v, want %q", text, err, want)
		}
	}
}

func TestBodyWithAMemberNamedBodyIsNoMessage(t *testing.T) {
	for _, text := range []string{`{"body":{"text":"hi"}}`, `{"body":"hi","attributes":[]}`, `{"from":"a",` + withAttributes(1)[1:]} {
		if lines, err := readText(t, text); err != nil || string(lines[0].Body) != text {
			t.Errorf("%s: %v, %v", text, lines, err)
		}
	}
}

func TestSampleCountsTheMetadata(t *testing.T) {
	attribute := func(size int) []codec.Attribute {
		return []codec.Attribute{{Name: "name", DataType: "String", Value: make([]byte, size)}}
	}
	for name, c := range map[string]struct {
		line       Line
		sqs, topic float64
	}{
		"none":             {Line{}, 0, 0},
		"attribute":        {Line{Attributes: attribute(100)}, 144, 144},
		"trace header":     {Line{TraceHeader: "Root=1"}, 30, 30},
		"deduplication ID": {Line{DeduplicationID: "1234"}, 0, 34},
	} {
		if sqs, topic := NewSample([]Line{c.line, c.line}).Metadata(); sqs != c.sqs || topic != c.topic {
			t.Errorf("%s: got %g and %g bytes, want %g and %g", name, sqs, topic, c.sqs, c.topic)
		}
	}

	// The Topic API writer's own count includes an envelope.
	if sqs, topic := NewSample([]Line{{Attributes: attribute(5000)}}).Metadata(); sqs < 5000 || sqs > 5050 || topic != 0 {
		t.Errorf("an envelope: got %g and %g bytes", sqs, topic)
	}
}
