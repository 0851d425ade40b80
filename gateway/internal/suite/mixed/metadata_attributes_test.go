package mixed_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// receiveRecord writes a record with attributes and further items to a new queue, and returns the attributes that
// a receive of one name presents.
func receiveRecord(s *teststack.Stack, queue, name string, own []codec.Attribute, items []codec.Item) string {
	s.T.Helper()
	record, err := codec.Encode(&codec.Message{Body: []byte("m"), Attributes: own})
	testcheck.Must(s.T, err)
	record.Metadata = append(record.Metadata, items...)
	queueURL := s.CreateQueue(queue, nil)
	s.WriteRecords("/local/"+queue, 0, "writer", record)

	var shown []string
	attributes := teststack.Nested(s.Receive(queueURL, object{"MessageAttributeNames": []string{name}})[0], "MessageAttributes")
	for key := range attributes {
		a := teststack.Nested(attributes, key)
		value := teststack.Text(a["StringValue"])
		if a["DataType"] == "Binary" {
			value = "base64:" + teststack.Text(a["BinaryValue"])
		}
		shown = append(shown, key+"="+value)
	}
	slices.Sort(shown)
	return strings.Join(shown, " ")
}

func TestMetadataAttributes(t *testing.T) {
	t.Parallel()
	var eleven []codec.Attribute
	for _, name := range "mnopqrstuvw" {
		eleven = append(eleven, codec.Attribute{Name: string(name), DataType: "String", Value: []byte("0")})
	}
	long := strings.Repeat("x", codec.MaxMetadataBytes)
	enveloped := []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(long)}}
	two := []codec.Item{item("b", "2"), item("a", "1")}

	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, c := range []struct {
			name, asked string
			own         []codec.Attribute
			items       []codec.Item
			want        string
		}{
			{"values", "All", nil, []codec.Item{item("a", "é"), item("b", "\xff"), item("c", "\x00"), item("d", "")}, "a=é b=base64:/w== c=base64:AA=="},
			{"reserved", "All", nil, []codec.Item{item("__sqs_x", "1"), item("__partition_key", "1"), item("message_deduplication_id", "1"), item("__TypeId__", "1")}, "__TypeId__=1"},
			{"invalid", "All", nil, []codec.Item{item("a b", "1"), item("AWS.x", "1"), item("a.", "1"), item(long[:257], "1")}, ""},
			{"conflicts", "All", eleven[:1], []codec.Item{item("m", "1"), item("a", "2"), item("a", "1")}, "a=1 m=0"},
			{"emptied", "All", nil, []codec.Item{item("a", "1"), item("a", "")}, ""},
			{"envelope", "All", enveloped, two, "a=" + long + " b=2"},
			{"selected", "b", nil, two, "b=2"},
			{"eleventh", "b", eleven[:9], two, "b=2"},
			{"full", "All", eleven, two, "a=1 b=2 m=0 n=0 o=0 p=0 q=0 r=0 s=0 t=0 u=0 v=0 w=0"},
		} {
			if got := receiveRecord(s, c.name, c.asked, c.own, c.items); got != c.want {
				t.Errorf("%s: the attributes are %q, want %q", c.name, got, c.want)
			}
		}
	})
}

func TestMetadataAttributesCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Encodings.OmitHeaders = true }}, func(t *testing.T, s *teststack.Stack) {
		if got := receiveRecord(s, "orders", "All", nil, []codec.Item{item("a", "1")}); got != "" {
			t.Errorf("the attributes are %q, want none", got)
		}
	})
}

func TestUndecodableAttributesAreLogged(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("orders", nil)
		deliver := func(key string, wantLines int) {
			t.Helper()
			s.WriteRecords("/local/orders", 0, "", codec.Record{Codec: codec.Raw, Data: []byte("m"), Metadata: []codec.Item{item(key, `{"a":1}`)}})
			if got := s.Drain(queue); len(got) != 1 {
				t.Fatalf("received %q, want one message", got)
			}
			if lines := log.Lines("__message_attributes", "queue=orders"); len(lines) != wantLines {
				t.Errorf("the log has %q, want %d lines", lines, wantLines)
			}
		}

		deliver("__delay_seconds", 0)
		deliver("__message_attributes", 1)
		deliver("__message_attributes", 1)
		testcheck.Elapse(10 * time.Minute)
		deliver("__message_attributes", 2)
	})
}
