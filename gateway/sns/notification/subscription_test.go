package notification

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/gateway/sns/filter"
)

const topicARN = "arn:aws:sns:us-east-1:000000000000:orders"

func text(name, value string) codec.Attribute {
	return codec.Attribute{Name: name, DataType: "String", Value: []byte(value)}
}

func publish(t *testing.T, m codec.Message) Publication {
	t.Helper()
	r, err := codec.Encode(&m)
	if err != nil {
		t.Fatal(err)
	}
	r.ProducerID = "writer"
	return Publication{Record: r, MessageID: "ID", SequenceNumber: "00000000000000000007", Millis: 1767323045006}
}

func compressed(t *testing.T, data string, attributes ...codec.Attribute) Publication {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(data)); err != nil || w.Close() != nil {
		t.Fatal("cannot compress")
	}
	p := publish(t, codec.Message{Body: b.Bytes(), Attributes: attributes, DelaySeconds: -1})
	p.Record.Codec = codec.Gzip
	return p
}

// receive returns the message as the queue's clients get it.
func receive(t *testing.T, s Subscription, p Publication, q Queue) codec.Message {
	t.Helper()
	r, err := s.Record(p, q)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(r, s.DeadLetter(p, q)); diff != "" {
		t.Errorf("a second conversion differs:\n%s", diff)
	}
	m, problems := codec.Encodings{}.Decode(r)
	if problems > 0 {
		t.Errorf("the record has %d invalid items", problems)
	}
	return m
}

func TestEnvelopeOfStandardTopic(t *testing.T) {
	attributes := []codec.Attribute{text("kind", "a&b"), {Name: "blob", DataType: "Binary", Value: []byte{0, 1, 2}}}
	p := publish(t, codec.Message{Body: []byte("<é>\t\"\\\r\n"), Attributes: WithSubject(attributes, "Hi"), TraceHeader: "Root=1", SenderID: "key"})
	s := Subscription{ARN: topicARN + ":1", TopicARN: topicARN, Endpoint: "http://localhost:9324/"}
	want := codec.Message{TraceHeader: "Root=1", DelaySeconds: 5, Body: []byte(`{
  "Type" : "Notification",
  "MessageId" : "ID",
  "TopicArn" : "arn:aws:sns:us-east-1:000000000000:orders",
  "Subject" : "Hi",
  "Message" : "<é>\t\"\\\r\n",
  "Timestamp" : "2026-01-02T03:04:05.006Z",
  "SignatureVersion" : "1",
  "Signature" : "dW5zaWduZWQ=",
  "SigningCertURL" : "http://localhost:9324/SimpleNotificationService-unsigned.pem",
  "UnsubscribeURL" : "http://localhost:9324/?Action=Unsubscribe&SubscriptionArn=arn:aws:sns:us-east-1:000000000000:orders:1",
  "MessageAttributes" : {
    "kind" : {"Type":"String","Value":"a&b"},
    "blob" : {"Type":"Binary","Value":"AAEC"}
  }
}`)}
	if diff := cmp.Diff(want, receive(t, s, p, Queue{DelaySeconds: 5})); diff != "" {
		t.Error(diff)
	}
}

func TestEnvelopeOfFIFOTopic(t *testing.T) {
	p := publish(t, codec.Message{Body: []byte("hello"), GroupID: "g", DeduplicationID: "d"})
	s := Subscription{ARN: "S", TopicARN: "T", FIFO: true}
	want := codec.Message{GroupID: "g", DeduplicationID: "d", Deduplicated: true, DelaySeconds: -1, Body: []byte(`{
  "Type" : "Notification",
  "MessageId" : "ID",
  "SequenceNumber" : "00000000000000000007",
  "TopicArn" : "T",
  "Message" : "hello",
  "Timestamp" : "2026-01-02T03:04:05.006Z",
  "UnsubscribeURL" : "https://sns.invalid/?Action=Unsubscribe&SubscriptionArn=S"
}`)}
	if diff := cmp.Diff(want, receive(t, s, p, Queue{FIFO: true, DelaySeconds: 5})); diff != "" {
		t.Error(diff)
	}
}

func TestRawDeliveryKeepsAttributesAndDropsTheSubject(t *testing.T) {
	for _, size := range []int{1, 5000} { // in the metadata, and in front of the data
		attributes := []codec.Attribute{text("a", strings.Repeat("x", size))}
		p := publish(t, codec.Message{Body: []byte("hello"), Attributes: WithSubject(attributes, "Hi"), TraceHeader: "Root=1"})
		want := codec.Message{Body: []byte("hello"), Attributes: attributes, TraceHeader: "Root=1"}
		if diff := cmp.Diff(want, receive(t, Subscription{Raw: true}, p, Queue{})); diff != "" {
			t.Error(diff)
		}
	}
}

func TestGroupAndDeduplicationID(t *testing.T) {
	long := strings.Repeat("g", 4000)
	for _, c := range []struct {
		fifoTopic, fifoQueue bool
		group, id            string
		wantGroup, wantID    string
	}{
		{false, false, "g", "d", "g", ""},
		{false, false, "", "", "", ""},
		{true, false, "g", "d", "", ""},
		{true, true, "g", "d", "g", "d"},
		{true, true, "", "", "writer", "ID"},
		{true, true, long, "", shorten(long), "ID"},
	} {
		p := publish(t, codec.Message{Body: []byte("x"), GroupID: c.group, DeduplicationID: c.id})
		m := receive(t, Subscription{FIFO: c.fifoTopic}, p, Queue{FIFO: c.fifoQueue})
		if m.GroupID != c.wantGroup || m.DeduplicationID != c.wantID || len(m.GroupID) > 128 {
			t.Errorf("%.60v: group %.70q, deduplication ID %q", c, m.GroupID, m.DeduplicationID)
		}
	}
}

func TestLimitsOfTheQueue(t *testing.T) {
	withAttributes := func(n int) Publication {
		var list []codec.Attribute
		for i := range n {
			list = append(list, text(fmt.Sprint(i), "v"))
		}
		return publish(t, codec.Message{Body: []byte("x"), Attributes: WithSubject(list, "Hi")})
	}
	for _, c := range []struct {
		raw        bool
		attributes int
		want       string
	}{
		{true, 10, ""},
		{true, 11, "raw message delivery allows 10 message attributes, and the message has 11"},
		{false, 11, ""},
	} {
		s, p, q := Subscription{Raw: c.raw}, withAttributes(c.attributes), Queue{}
		_, err := s.Record(p, q)
		if (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, errRejected) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: error %v", c, err)
		}
		if m, _ := s.Encodings.Decode(s.DeadLetter(p, q)); len(m.Body) == 0 || c.raw && len(m.Attributes) != c.attributes {
			t.Errorf("%+v: the dead letter is %+v", c, m)
		}
	}
}

type parsedEnvelope struct {
	Message           string
	MessageAttributes map[string]struct{ Type, Value string }
}

func TestRecordsOfTopicAPIWriters(t *testing.T) {
	bomb := strings.Repeat("x", maxDecodedBytes+1)
	for name, c := range map[string]struct {
		p                             Publication
		data                          string
		envelopeEncoding, rawEncoding string
	}{
		"plain":           {Publication{Record: codec.Record{Data: []byte("hello")}}, "hello", "", ""},
		"binary":          {Publication{Record: codec.Record{Codec: codec.Raw, Data: []byte{0, 255}}}, "\x00\xff", "base64", "base64"},
		"gzip":            {compressed(t, "hello"), "hello", "", "gzip"},
		"gzip, binary":    {compressed(t, "\x00", text("BodyEncoding", "mine")), "\x00", "gzip", "gzip"},
		"gzip, too large": {compressed(t, bomb), bomb, "gzip", "gzip"},
		"gzip, full":      {compressed(t, "hello", text("a", strings.Repeat("v", 4050))), "hello", "", ""},
	} {
		var e parsedEnvelope
		if err := json.Unmarshal(receive(t, Subscription{}, c.p, Queue{}).Body, &e); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		encoding := e.MessageAttributes["BodyEncoding"].Value
		if data, err := codec.Decode(e.Message, encoding); encoding != c.envelopeEncoding || string(data) != c.data {
			t.Errorf("%s: the envelope has %.20q in encoding %q: %v", name, data, encoding, err)
		}
		m := receive(t, Subscription{Raw: true}, c.p, Queue{})
		if data, err := codec.Decode(string(m.Body), m.BodyEncoding); m.BodyEncoding != c.rawEncoding || string(data) != c.data {
			t.Errorf("%s: the raw message has %.20q in encoding %q: %v", name, data, m.BodyEncoding, err)
		}
	}
}

func TestMatches(t *testing.T) {
	subjectOnly := publish(t, codec.Message{Body: []byte(`{"a":"x"}`), Attributes: WithSubject(nil, "Hi")})
	for _, c := range []struct {
		policy string
		scope  filter.Scope
		p      Publication
		want   bool
	}{
		{``, filter.Body, compressed(t, "\x00"), true},
		{`{"a":["x"]}`, filter.Body, subjectOnly, true},
		{`{"a":["x"]}`, filter.Body, compressed(t, `{"a":"x"}`), true},
		{`{"a":["x"]}`, filter.Body, compressed(t, `{"a":"y"}`, text("a", "x")), false},
		{`{"a":["x"]}`, filter.Attributes, compressed(t, "\x00", text("a", "x")), true},
		{`{"a":[{"exists":false}]}`, filter.Attributes, subjectOnly, false},
		{`{"AWS.SNS.Subject":["Hi"]}`, filter.Attributes, subjectOnly, false},
	} {
		policy, err := filter.Parse(c.policy, c.scope)
		if err != nil {
			t.Fatal(err)
		}
		if got := (&Subscription{Filter: policy}).Matches(&c.p); got != c.want {
			t.Errorf("%s on %s = %v", c.policy, c.scope, got)
		}
	}
}

func TestBodyFilterAcceptsWhatItCannotExamine(t *testing.T) {
	large := func(value string) string {
		return `{"a":"` + value + `","b":"` + strings.Repeat("b", maxDecodedBytes) + `"}`
	}
	stored := func(id int32, data string) Publication {
		return Publication{Record: codec.Record{Codec: id, Data: []byte(data)}}
	}
	policy, err := filter.Parse(`{"a":["x"]}`, filter.Body)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		p    Publication
		want bool
	}{
		"too large to decompress":        {compressed(t, large("x")), true},
		"too large as it is stored":      {stored(codec.Gzip, strings.Repeat("\x00", maxEncodedBytes)), true},
		"unknown codec":                  {stored(10001, "data"), true},
		"corrupt":                        {stored(codec.Gzip, "data"), true},
		"JSON that is not valid text":    {compressed(t, "{\"a\":\"x\",\"b\":\"\uffff\"}"), true},
		"such JSON that does not match":  {compressed(t, "{\"a\":\"y\",\"b\":\"\uffff\"}"), false},
		"compressed binary data":         {compressed(t, "\x00"), false},
		"large binary data":              {stored(codec.Raw, strings.Repeat("\x00", maxEncodedBytes)), false},
		"large plain text":               {stored(codec.Raw, large("y")), false},
		"plain JSON, but not valid text": {stored(codec.Raw, "{\"a\":\"x\",\"b\":\"\xff\"}"), true},
	} {
		for _, cached := range []bool{false, true} {
			p := c.p
			if cached {
				p.Decode(codec.Encodings{})
				p.KeepText(func(int) bool { return true })
				if p.Signature()&policy.Signature(filter.Attributes) == 0 {
					t.Errorf("%s: the signatures rule the message out", name)
				}
			}
			if got := (&Subscription{Filter: policy}).Matches(&p); got != c.want {
				t.Errorf("%s, cached %v: Matches = %v, want %v", name, cached, got, c.want)
			}
		}
	}
}

// Any record becomes an envelope that is valid JSON and valid SQS text.
func FuzzEnvelope(f *testing.F) {
	f.Add(codec.Raw, []byte("a\"\n"), "__key", []byte("g"))
	f.Add(codec.Gzip, []byte{0x1f, 0x8b}, "__message_attributes", []byte("\n\x0e\n\x01a\x12\x06String\x1a\x01\""))
	f.Add(codec.Envelope, []byte{9}, "__aws_trace_header", bytes.Repeat([]byte("t"), 4070))
	f.Fuzz(func(t *testing.T, number int32, data []byte, key string, value []byte) {
		p := Publication{MessageID: "ID", Record: codec.Record{Codec: number, Data: data, Metadata: []codec.Item{{Key: key, Value: value}}}}
		if r := (&Subscription{}).DeadLetter(p, Queue{FIFO: true}); r.Codec != codec.Raw || !json.Valid(r.Data) || !codec.ValidBody(r.Data) {
			t.Errorf("codec %d, envelope %q", r.Codec, r.Data)
		}
		if r := (&Subscription{Raw: true}).DeadLetter(p, Queue{FIFO: true}); len(r.Data) == 0 && len(data) > 0 && number != codec.Envelope {
			t.Errorf("raw delivery lost the data %q", data)
		}
	})
}

func TestRawDeliveryKeepsEveryHeader(t *testing.T) {
	count := codec.Attribute{Name: "count", DataType: "Number", Value: []byte("1")}
	s := Subscription{Raw: true}

	for name, bodyCodec := range map[string]int32{"gzip": codec.Gzip, "10001": 10001} {
		forms := make(map[int32]bool)
		for size := codec.MaxMetadataBytes - 300; size < codec.MaxMetadataBytes; size += 7 {
			headers := codec.Headers{{Key: "app:tenant", Value: []byte("acme")}, {Key: "large", Value: bytes.Repeat([]byte("x"), size)}}
			for i := range 12 {
				headers = append(headers, codec.Item{Key: fmt.Sprint(i % 11), Value: []byte{'a' + byte(i)}})
			}
			p := compressed(t, "\xff", WithSubject([]codec.Attribute{count}, "subject")...)
			p.Record.Codec = bodyCodec
			p.Record.Metadata = append(p.Record.Metadata, headers...)

			r, err := s.Record(p, Queue{FIFO: true})
			got, gotHeaders, _ := codec.Encodings{}.DecodeApart(r)
			if err != nil || !r.Fits() || !reflect.DeepEqual(gotHeaders, headers) || !reflect.DeepEqual(got.Attributes[0], count) {
				t.Fatalf("%s, %d bytes: the attributes are %.20q and the headers %.20q: %v", name, size, got.Attributes, gotHeaders, err)
			}
			forms[r.Codec] = true

			wantBody, wantEncoding := p.Record.Data, name
			if r.Codec == codec.Envelope && bodyCodec == codec.Gzip {
				wantBody, wantEncoding = []byte("\xff"), "base64"
			}
			if i := attributeIndex(got.Attributes, encodingAttribute); i >= 0 {
				got.BodyEncoding = string(got.Attributes[i].Value)
			}
			if string(got.Body) != base64.StdEncoding.EncodeToString(wantBody) || got.BodyEncoding != wantEncoding {
				t.Fatalf("%s, %d bytes: the body is %q in the encoding %q", name, size, got.Body, got.BodyEncoding)
			}
		}
		if !forms[bodyCodec] || !forms[codec.Envelope] {
			t.Errorf("%s: the deliveries have the codecs %v, want the original one and an envelope", name, forms)
		}
	}
}
