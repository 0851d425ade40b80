package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"sqsgate/gateway/api"
)

// sameShape compares decoded requests. It treats lone surrogates as encoding/json does, and nil and empty
// lists as equal.
func sameShape() cmp.Options {
	return cmp.Options{
		cmp.Comparer(func(a, b string) bool { return replaced(a) == replaced(b) }),
		cmp.Comparer(func(a, b []byte) bool {
			return (a == nil) == (b == nil) && replaced(string(a)) == replaced(string(b))
		}),
		cmp.FilterPath(func(p cmp.Path) bool { return p.Last().Type() != reflect.TypeFor[[]byte]() }, cmpopts.EquateEmpty()),
	}
}

func input(t testing.TB, action, body string) *Input {
	t.Helper()
	in, err := NewJSON(http.Header{"X-Amz-Target": {"AmazonSQS." + action}}, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	return in
}

func jsonSeeds(f *testing.F) {
	for _, s := range []string{
		``, ` `, `{}`, `null`, `[]`, `{"QueueUrl":"http://h/000000000000/q","Entries":[]}`,
		`{"Entries":[{"Id":"a","MessageBody":"b\n\u00e9\ud83d\ude00\ud800\"\\\/","DelaySeconds":-0,"MessageGroupId":"","MessageDeduplicationId":null}]}`,
		`{"Entries":[{"Id":"a","MessageAttributes":{"n":{"DataType":"Binary","BinaryValue":"AP8="},"m":{"DataType":"String","StringValue":"x","StringListValues":["a"]},"n":null}}]}`,
		`{"Entries":[null,{"Id":1}]}`, `{"Entries":{"a":1}}`, `{"Entries":[{"DelaySeconds":1.5}]}`, `{"Entries":[{"DelaySeconds":99999999999999999999}]}`,
		`{"Unknown":{"a":[1,-2.5e+10,true,false,null,"x"]},"Entries":[]}`, `{"a":01}`, `{"a":1,}`, `{,}`, `{"a" 1}`, `{"a":tru}`, `{"QueueUrl":"a"}x`,
		"{\"QueueUrl\":\"a\tb\"}", `{"QueueUrl":"\x"}`, `{"QueueUrl":"\u12"}`, `{"QueueUrl":"` + strings.Repeat("long ", 20) + `\u0000"}`,
		`{"AttributeNames":["All",null],"MaxNumberOfMessages":10,"WaitTimeSeconds":20,"VisibilityTimeout":0,"ReceiveRequestAttemptId":"x","MessageAttributeNames":[".*"]}`,
		`{"Entries":[{"Id":"a","ReceiptHandle":"h","VisibilityTimeout":5}],"Entries":[{"Id":"b"}]}`,
		"\xef\xbb\xbf{}", "{\"QueueUrl\":\"\xff\"}",
	} {
		f.Add([]byte(s))
	}
}

// differential decodes data both ways and compares.
func differential[R any](t *testing.T, data []byte, fast func(*Input, *R) error, reference func([]byte) (R, error)) {
	t.Helper()
	if bytes.Count(data, []byte{'['})+bytes.Count(data, []byte{'{'}) > maxDepth/2 {
		t.Skip("the limits of depth and of entries differ")
	}
	want, wantErr := reference(data)
	var got R
	in, err := NewJSON(http.Header{}, bytes.Clone(data))
	if err == nil {
		err = fast(in, &got)
	}
	if (err == nil) != (wantErr == nil) {
		t.Fatalf("%q: error %v, with encoding/json %v", data, err, wantErr)
	}
	if err != nil {
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != api.Serialization {
			t.Fatalf("%q: %v is no serialization error", data, err)
		}
		return
	}
	if diff := cmp.Diff(want, got, sameShape()); diff != "" {
		t.Fatalf("%q (-encoding/json +ours):\n%s", data, diff)
	}
}

func FuzzSendMessageBatchJSON(f *testing.F) {
	jsonSeeds(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		differential(t, data, (*Input).SendMessageBatch, refSendMessageBatch)
	})
}

func FuzzReceiveMessageJSON(f *testing.F) {
	jsonSeeds(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		differential(t, data, (*Input).ReceiveMessage, refReceiveMessage)
	})
}

func FuzzHandleBatchJSON(f *testing.F) {
	jsonSeeds(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		differential(t, data, (*Input).ChangeMessageVisibilityBatch, refHandleBatch)
	})
}

func TestJSONErrors(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat(`{"a":`, 100000)
	tests := []struct {
		body string
		text string
	}{
		{`{"MessageBody":1}`, "NUMBER_VALUE cannot be converted to String"},
		{`{"MessageBody":true}`, "TRUE_VALUE cannot be converted to String"},
		{`{"DelaySeconds":"1"}`, "STRING_VALUE cannot be converted to Integer"},
		{`{"DelaySeconds":1.5}`, "NUMBER_VALUE cannot be converted to Integer"},
		{`{"MessageBody":{}}`, "Start of structure or map found where not expected."},
		{`{"MessageAttributes":[]}`, "Start of list found where not expected."},
		{`[]`, "Start of list found where not expected."},
		{`{"MessageBody":"x`, "The request is not valid JSON, at byte 17."},
		{`{"MessageAttributes":{"a":{"BinaryValue":"%%"}}}`, "A binary value is not valid base64."},
		{deep, "The request is nested too deeply."},
		{`{"x":` + strings.Repeat("[", 100000), "The request is nested too deeply."},
	}
	for _, tt := range tests {
		var r api.SendMessageRequest
		err := input(t, "SendMessage", tt.body).SendMessage(&r)
		if err == nil || err.Error() != tt.text {
			t.Errorf("%.40s: %v, want %s", tt.body, err, tt.text)
		}
	}
	if _, err := NewJSON(http.Header{}, []byte("{\"a\":\"\xff\"}")); err == nil {
		t.Error("a body that is not UTF-8 is accepted")
	}
}

// A lone surrogate in a body must reach validation as invalid UTF-8, not as a replacement
// character.
func TestHalfSurrogateIsNoText(t *testing.T) {
	t.Parallel()
	var r api.SendMessageRequest
	if err := input(t, "SendMessage", `{"MessageBody":"a\ud800b"}`).SendMessage(&r); err != nil {
		t.Fatal(err)
	}
	if string(r.Body) != "a\xed\xa0\x80b" {
		t.Errorf("decoded %q", r.Body)
	}
}

func TestTooManyEntriesAreCounted(t *testing.T) {
	t.Parallel()
	var r api.SendMessageBatchRequest
	err := input(t, "SendMessageBatch", `{"Entries":[`+strings.Repeat("{},", 4999)+`{}]}`).SendMessageBatch(&r)
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != api.TooManyEntriesInBatchRequest || !strings.HasSuffix(e.Message, "You have sent 5000.") {
		t.Errorf("5000 entries: %v", err)
	}
}

// Lists and maps of a request are bounded while they are read.
func TestMembersAreBounded(t *testing.T) {
	t.Parallel()
	list := func(n int) string { return strings.Repeat(`"a",`, n-1) + `"a"` }
	pairs := func(n int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, `,"k%d":"v"`, i)
		}
		return b.String()[1:]
	}
	for name, decode := range map[string]func(members int) error{
		"attribute names": func(n int) error {
			return input(t, "ReceiveMessage", `{"AttributeNames":[`+list(n)+`]}`).ReceiveMessage(new(api.ReceiveMessageRequest))
		},
		"message attribute names": func(n int) error {
			return input(t, "ReceiveMessage", `{"MessageAttributeNames":[`+list(n)+`]}`).ReceiveMessage(new(api.ReceiveMessageRequest))
		},
		"tag keys": func(n int) error {
			return input(t, "UntagQueue", `{"TagKeys":[`+list(n)+`]}`).UntagQueue(new(api.UntagQueueRequest))
		},
		"tags": func(n int) error {
			return input(t, "TagQueue", `{"Tags":{`+pairs(n)+`}}`).TagQueue(new(api.TagQueueRequest))
		},
		"attributes": func(n int) error {
			return input(t, "CreateQueue", `{"Attributes":{`+pairs(n)+`}}`).CreateQueue(new(api.CreateQueueRequest))
		},
		"unknown members": func(n int) error {
			return input(t, "CreateQueue", `{`+pairs(n)+`}`).CreateQueue(new(api.CreateQueueRequest))
		},
		"message attributes": func(n int) error {
			return input(t, "SendMessage", `{"MessageAttributes":{`+strings.ReplaceAll(pairs(n), `"v"`, `{}`)+`}}`).SendMessage(new(api.SendMessageRequest))
		},
	} {
		if err := decode(maxMembers); err != nil {
			t.Errorf("%d %s: %v", maxMembers, name, err)
		}
		if err := decode(maxMembers + 1); err == nil || !strings.Contains(err.Error(), "more than 1000 members") {
			t.Errorf("%d %s: %v", maxMembers+1, name, err)
		}
	}
}

func FuzzAppendJSON(f *testing.F) {
	for _, s := range []string{"", "plain", "a\"\\\n\r\t\x00\x1f", "é\u2028\U0001F600", "\xff\xed\xa0\x80", "</script>&"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var got string
		quoted := append(appendJSON([]byte{'"'}, []byte(s)), '"')
		if err := json.Unmarshal(quoted, &got); err != nil {
			t.Fatalf("%q: %v", quoted, err)
		}
		if want := string([]rune(s)); got != want {
			t.Fatalf("%q came back as %q", s, got)
		}
		if !bytes.Equal(quoted[1:len(quoted)-1], appendJSONString(nil, s)) {
			t.Fatal("strings and bytes differ")
		}
	})
}

func BenchmarkDecodeSendMessage(b *testing.B) {
	body := []byte(`{"QueueUrl":"http://127.0.0.1:9324/000000000000/orders","MessageBody":"` + strings.Repeat("x", 1024) + `"}`)
	h := http.Header{"X-Amz-Target": {"AmazonSQS.SendMessage"}}
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for b.Loop() {
		in, err := NewJSON(h, body)
		if err != nil {
			b.Fatal(err)
		}
		var r api.SendMessageRequest
		if err := in.SendMessage(&r); err != nil || len(r.Body) != 1024 {
			b.Fatal(err, len(r.Body))
		}
	}
}
