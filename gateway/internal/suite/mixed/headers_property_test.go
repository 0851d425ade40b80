package mixed_test

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
)

// valuesOf returns the values of a received message's attributes.
func valuesOf(message object) map[string]string {
	values := make(map[string]string)
	attributes := teststack.Nested(message, "MessageAttributes")
	for name := range attributes {
		a := teststack.Nested(attributes, name)
		binary, _ := base64.StdEncoding.DecodeString(teststack.Text(a["BinaryValue"])) // Invalid text fails the comparison.
		values[name] = teststack.Text(a["StringValue"]) + string(binary)
	}
	return values
}

// randomHeaders returns a record, and the attributes that its readers must get.
func randomHeaders(t *testing.T, random *rand.Rand) (r codec.Record, want map[string]string) {
	t.Helper()
	valid := []string{"__TypeId__", "__debezium.newkey", "X-B3-Sampled", "ce_type", "é", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
	hidden := []string{"", "app:tenant", "AWS.x", "a..b", "__partition_key", "__sqs_later", "__delay_seconds"}
	names := slices.Concat(valid, hidden)
	values := []string{"", "x", "y", "<\"&>", "\x00", "\xff"}

	r = teststack.TextRecord("event")
	if random.IntN(2) == 0 {
		r = teststack.GzipRecord(t, r.Data)
	}
	var regular []codec.Attribute
	if random.IntN(2) == 0 {
		regular = []codec.Attribute{{Name: "a", DataType: "Number", Value: []byte("7")}}
	}

	want = make(map[string]string)
	var headers codec.Headers
	for range random.IntN(60) {
		name := names[random.IntN(len(names))]
		value := values[random.IntN(len(values))]
		if random.IntN(50) == 0 && slices.Contains(valid, name) { // Such a header needs an envelope.
			value = strings.Repeat("long", 1100)
		}
		headers = append(headers, item(name, value))
		want[name] = value
	}
	maps.DeleteFunc(want, func(name, value string) bool { return value == "" || slices.Contains(hidden, name) })
	if regular != nil {
		want["a"] = "7"
	}
	return codec.WithAttributes(r, regular, headers), want
}

func TestWorkersAndTheLibraryGetTheSameHeaders(t *testing.T) {
	t.Parallel()
	const records = 200
	random := rand.New(rand.NewPCG(1, 2))

	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		addConsumerWithSDK(t, l.db, libraryQueue, topictypes.Consumer{Name: "analytics"})
		var want []map[string]string
		for i := range records {
			r, attributes := randomHeaders(t, random)
			want = append(want, attributes)
			l.WriteRecords(libraryTopic, 0, "", r)

			received := receiveWithAttributes(l.Stack, l.url)
			l.Call("DeleteMessage", object{"QueueUrl": l.url, "ReceiptHandle": received["ReceiptHandle"]})
			if got := valuesOf(received); !maps.Equal(got, attributes) {
				t.Fatalf("record %d: the worker got %.20q, want %.20q", i, got, attributes)
			}
		}

		for i, stored := range readStored(t, l.db, libraryQueue, records) {
			m, err := topicclient.Consumer{Driver: l.db, Name: "analytics"}.Decode(stored)
			testcheck.Must(t, err)
			if !maps.Equal(m.Attributes, want[i]) {
				t.Fatalf("record %d: the library got %.20q, want %.20q", i, m.Attributes, want[i])
			}
		}
	})
}

// tinyHeaders returns a record with as many headers as its metadata can hold, and their attributes in order of name.
func tinyHeaders() (r codec.Record, attributes []codec.Attribute) {
	r = teststack.TextRecord("event")
	for i := range 1000 {
		name := fmt.Sprintf("%03x", i)
		r.Metadata = append(r.Metadata, item(name, "\x00"))
		attributes = append(attributes, codec.Attribute{Name: name, DataType: "Binary", Value: []byte{0}})
	}
	return r, attributes
}

func TestResponsesWithHundredsOfHeaders(t *testing.T) {
	t.Parallel()
	plain, all := tinyHeaders()
	enveloped := codec.Moved(plain, codec.Provenance{MessageID: "id", SourceARN: "arn"})
	selections := map[string][]codec.Attribute{"All": all, "3e7": all[0x3e7:], "01.*": all[0x10:0x20]}

	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for name, r := range map[string]codec.Record{"plain": plain, "enveloped": enveloped} {
			queue := s.CreateQueue(name, object{"VisibilityTimeout": "0"})
			s.WriteRecords("/local/"+name, 0, "", r)

			for asked, want := range selections {
				inJSON := s.CallRaw("ReceiveMessage", fmt.Sprintf(`"QueueUrl":%q,"MessageAttributeNames":[%q]`, queue, asked))
				inXML := s.CallQuery("/", map[string][]string{"Action": {"ReceiveMessage"}, "QueueUrl": {queue}, "MessageAttributeName.1": {asked}}).Body

				for _, response := range []string{string(inJSON), string(inXML)} {
					if got := strings.Count(response, "AA=="); got != len(want) || !strings.Contains(response, codec.AttributesMD5(want)) {
						t.Errorf("%s, %s: got %d attributes, want %d and their digest: %.500s", name, asked, got, len(want), response)
					}
					if bound := codec.ResponseBytes(r, 0); int64(len(response)) > bound {
						t.Errorf("%s, %s: the response has %d bytes, but its bound is %d", name, asked, len(response), bound)
					}
				}
			}
		}
	})
}
