package sns

import (
	"fmt"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/notification"
)

func given(s string) api.Text { return api.Text{Value: s, Set: true} }

func stringAttribute(name, dataType, value string) []api.Attribute {
	return []api.Attribute{{Name: name, DataType: dataType, Value: []byte(value), HasString: true}}
}

func TestPublishRules(t *testing.T) {
	t.Parallel()
	const invalid, invalidValue = "InvalidParameter: ", "ParameterValueInvalid: "
	for i, test := range []struct {
		entry Entry
		rules api.SendRules
		want  string
	}{
		{entry: Entry{Message: []byte(strings.Repeat("a", 1024)), Subject: given(strings.Repeat("é", 100)), GroupID: given("tenant")}},
		{entry: Entry{Message: []byte(strings.Repeat("a", 1017)), Attributes: stringAttribute("a", "String", "b")}, want: invalid + "Message too long"},
		{entry: Entry{Message: []byte{}}, want: invalid + "Empty message"},
		{entry: Entry{Message: []byte("\xff")}, want: invalid + "Invalid characters"},
		{entry: Entry{Message: []byte("\x01")}, want: invalid + "Invalid characters"},
		{entry: Entry{Subject: given("")}, want: invalid + "Subject"},
		{entry: Entry{Subject: given("a\nb")}, want: invalid + "Subject"},
		{entry: Entry{Subject: given(strings.Repeat("a", 101))}, want: invalid + "Subject"},

		{entry: Entry{DeduplicationID: given("a")}, want: invalid + "not valid for this topic type"},
		{entry: Entry{GroupID: given("a b")}, want: invalid + "MessageGroupId can only include"},
		{rules: api.SendRules{FIFO: true}, want: invalid + "MessageGroupId parameter is required"},
		{entry: Entry{GroupID: given("g")}, rules: api.SendRules{FIFO: true}, want: invalid + "ContentBasedDeduplication enabled"},
		{entry: Entry{GroupID: given("g")}, rules: api.SendRules{FIFO: true, ContentBased: true}},
		{entry: Entry{GroupID: given("g"), DeduplicationID: given(strings.Repeat("a", 129))}, rules: api.SendRules{FIFO: true}, want: invalid + "1 to 128"},

		{entry: Entry{Attributes: stringAttribute("AWS.SNS.SMS.SenderID", "String.Array", `["a"]`)}},
		{entry: Entry{Attributes: stringAttribute("AWS.SNS.Subject", "String", "a")}, want: invalidValue + "reserved"},
		{entry: Entry{Attributes: stringAttribute("", "String", "a")}, want: invalidValue + "must not be empty"},
		{entry: Entry{Attributes: stringAttribute("a..b", "String", "a")}, want: invalidValue + "successive"},
		{entry: Entry{Attributes: stringAttribute("a^", "String", "a")}, want: invalidValue + "'#x5E'"},
		{entry: Entry{Attributes: stringAttribute("a", "", "a")}, want: "ValidationError: messageAttributes.a.member.dataType"},
		{entry: Entry{Attributes: stringAttribute("a", "Stringy", "a")}, want: invalidValue + "invalid message attribute type"},
		{entry: Entry{Attributes: stringAttribute("a", "String.label.", "a")}},
		{entry: Entry{Attributes: stringAttribute("a", "String.", "a")}, want: invalidValue + "invalid message attribute type"},
		{entry: Entry{Attributes: stringAttribute("a", "Binary", "a")}, want: invalidValue + "must use field 'Binary'"},
		{entry: Entry{Attributes: stringAttribute("a", "String", "")}, want: invalidValue + "non-empty"},
		{entry: Entry{Attributes: stringAttribute("a", "String", "\x01")}, want: invalidValue + "invalid characters"},
		{entry: Entry{Attributes: stringAttribute("a", "Number", "NaN")}, want: invalidValue + "to number"},
		{entry: Entry{Attributes: append(stringAttribute("a", "Number", "1"), stringAttribute("a", "Number", "2")...)}, want: invalidValue + "repeated"},
	} {
		if test.entry.Message == nil {
			test.entry.Message = []byte("m")
		}
		test.rules.MaxBytes = 1024
		_, err := CheckPublish(&test.entry, test.rules)
		wantError(t, fmt.Sprint("case ", i), err, test.want)
	}
}

// The largest set of attributes that is accepted can be read back from its record.
func TestAttributeLimitFitsARecord(t *testing.T) {
	t.Parallel()
	e, m := Entry{Message: []byte("m")}, codec.Message{Body: []byte("m")}
	for i := range maxMessageAttributes {
		e.Attributes = append(e.Attributes, stringAttribute(fmt.Sprint("a", i), "String", "v")...)
		m.Attributes = append(m.Attributes, codec.Attribute{Name: fmt.Sprint("a", i), DataType: "String", Value: []byte("v")})
	}
	rules := api.SendRules{MaxBytes: DefaultMessageBytes}
	_, err := CheckPublish(&e, rules)
	wantError(t, "at the limit", err, "")
	m.Attributes = notification.WithSubject(m.Attributes, "subject")
	record, err := codec.Encode(&m)
	if got, _ := (codec.Encodings{}).Decode(record); err != nil || len(got.Attributes) != maxMessageAttributes+1 {
		t.Errorf("%d attributes are read back, %v", len(got.Attributes), err)
	}
	e.Attributes = append(e.Attributes, stringAttribute("more", "String", "v")...)
	_, err = CheckPublish(&e, rules)
	wantError(t, "above the limit", err, "ParameterValueInvalid: [100] exceeds the allowed maximum [99]")
}

func TestMessageStructure(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ message, body, want string }{
		{message: `{"default":"a\n","email":"b"}`, body: "a\n"},
		{message: `{"sqs":"q","default":"a"}`, body: "q"},
		{message: `{"sqs":"","default":"a"}`},
		{message: `{"sqs":{"a":1},"default":"a"}`, body: "a"},
		{message: `{"sqs":null,"default":"a"}`, body: "a"},
		{message: `{"sqs":"q"}`, want: "InvalidParameter: No default entry"},
		{message: `{"default":1}`, want: "InvalidParameter: No default entry"},
		{message: `{"default":"a","default":"b"}`, body: "b"},
		{message: `{"default":"\u0000"}`, want: "InvalidParameter: Invalid characters"},
		{message: `{"default":"a"} x`, want: "InvalidParameter: failed to parse"},
		{message: `["default"]`, want: "InvalidParameter: failed to parse"},
		{message: `{"a":` + strings.Repeat("[", 100_000), want: "InvalidParameter: failed to parse"},
	} {
		body, err := CheckPublish(&Entry{Message: []byte(test.message), Structure: "json"}, api.SendRules{MaxBytes: DefaultMessageBytes})
		wantError(t, test.message, err, test.want)
		if string(body) != test.body {
			t.Errorf("%.80s: body %q, want %q", test.message, body, test.body)
		}
	}
}

func TestBatchRules(t *testing.T) {
	t.Parallel()
	for ids, want := range map[string]string{
		"a B-_1":                "",
		"":                      "EmptyBatchRequest: any entries",
		"0 1 2 3 4 5 6 7 8 9 a": "TooManyEntriesInBatchRequest: more entries",
		"a a":                   "BatchEntryIdsNotDistinct: same Id",
		"a<":                    "InvalidBatchEntryId: impermissible character",
		strings.Repeat("a", 81): "InvalidBatchEntryId: too long",
		"a b c":                 "BatchRequestTooLong: put together",
	} {
		var entries []Entry
		for id := range strings.FieldsSeq(ids) {
			entries = append(entries, Entry{ID: id, Message: make([]byte, 512)})
		}
		wantError(t, ids, CheckBatch(entries, 1024), want)
	}
}
