package mixed_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// awkwardHeaders returns a compressed record with more headers than SQS allows, and with names and values that it
// forbids. It also returns the names that become attributes, and those that do not.
func awkwardHeaders(t *testing.T) (r codec.Record, attributes, others []string) {
	t.Helper()
	r = teststack.GzipRecord(t, []byte("paid"))
	r.Metadata = teststack.TextRecord("", "tenant", "other", "a b", "1", "AWS.x", "1", "empty", "", "binary", "\x00\xff", "control", "\x01", "lines", " a\r\n", "tenant", "acme").Metadata
	attributes = []string{"binary", "control", "lines", "tenant"}
	for i := range 7 {
		name := fmt.Sprint("x", i)
		r.Metadata = append(r.Metadata, item(name, "1"))
		attributes = append(attributes, name)
	}
	return r, attributes, []string{"tenant", "a b", "AWS.x", "empty"}
}

func receiveWithAttributes(s *teststack.Stack, queue string) object {
	s.T.Helper()
	got := s.Receive(queue, object{"MessageAttributeNames": []string{"All"}, "WaitTimeSeconds": 20})
	if len(got) != 1 {
		s.T.Fatalf("received %d messages from %s, want 1", len(got), queue)
	}
	return got[0]
}

func TestEveryReaderSeesTheSameHeaders(t *testing.T) {
	t.Parallel()
	for _, omit := range []bool{false, true} {
		record, want, wantOthers := awkwardHeaders(t)
		wantMatches := []string{"paid"}
		if omit {
			want = nil
			wantMatches = nil
			wantOthers = nil
			for _, header := range record.Metadata {
				wantOthers = append(wantOthers, header.Key)
			}
		}

		teststack.Run(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Encodings.OmitHeaders = omit }}, func(t *testing.T, s *teststack.Stack) {
			for _, name := range []string{"events", "raw", "json", "filtered"} {
				s.CreateQueue(name, object{"YdbDecodeBodies": "true"})
			}
			feed := s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "events"})
			s.SubscribeRaw(feed, "raw")
			s.SubscribeRaw(feed, "json", "RawMessageDelivery", "false")
			s.SubscribeRaw(feed, "filtered", "FilterPolicy", `{"tenant":["acme"],"a b":["1"],"empty":[{"exists":true}],"x6":["1"]}`)
			s.WriteRecords("/local/events", 0, "", record)

			seen := make(map[string][]string)
			var others []string
			peeked := s.PeekMessages("events/messages").Messages[0]
			for _, a := range peeked.Attributes {
				seen["peek"] = append(seen["peek"], a.Name)
			}
			for _, other := range peeked.Metadata {
				others = append(others, other.Key)
			}
			if !slices.Equal(others, wantOthers) {
				t.Errorf("omit=%v: the other metadata is %q, want %q", omit, others, wantOthers)
			}

			for _, queue := range []string{"events", "raw"} {
				s.WantFound(queue, "attribute=tenant%3Dacme&attribute=a+b%3D1&attribute=empty%3D&attribute=x6%3D1", wantMatches...)
			}
			s.WantFound("events", "attribute=tenant%3Dother")
			s.WantDrained("filtered", wantMatches...)

			var notification struct{ MessageAttributes object }
			testcheck.Must(t, json.Unmarshal([]byte(teststack.Text(receiveWithAttributes(s, "json")["Body"])), &notification))
			seen["json"] = slices.Sorted(maps.Keys(notification.MessageAttributes))
			direct := teststack.Nested(receiveWithAttributes(s, "events"), "MessageAttributes")
			seen["worker"] = slices.Sorted(maps.Keys(direct))
			for _, reader := range []string{"peek", "json", "worker"} {
				if !slices.Equal(seen[reader], want) {
					t.Errorf("omit=%v: %s has the attributes %q, want %q", omit, reader, seen[reader], want)
				}
			}

			if diff := cmp.Diff(direct, teststack.Nested(receiveWithAttributes(s, "raw"), "MessageAttributes")); diff != "" {
				t.Errorf("omit=%v: raw delivery has changed the attributes:\n%s", omit, diff)
			}
		})
	}
}

func TestWorkerCanForwardTenHeaders(t *testing.T) {
	t.Parallel()
	record, _, _ := awkwardHeaders(t)
	record.Metadata = append(record.Metadata[:len(record.Metadata)-2], item("a"+strings.Repeat("é", 255), "the longest name"))
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		events := s.CreateQueue("events", object{"YdbDecodeBodies": "true"})
		next := s.CreateQueue("next", nil)
		s.WriteRecords("/local/events", 0, "", record)

		first := receiveWithAttributes(s, events)
		sent := s.Call("SendMessage", object{"QueueUrl": next, "MessageBody": first["Body"], "MessageAttributes": first["MessageAttributes"]})
		if got, want := first["MD5OfMessageAttributes"], sent["MD5OfMessageAttributes"]; got == nil || got != want {
			t.Errorf("the digest of the received attributes is %v, want %v", got, want)
		}
		if diff := cmp.Diff(first["MessageAttributes"], receiveWithAttributes(s, next)["MessageAttributes"]); diff != "" {
			t.Errorf("forwarding has changed the attributes:\n%s", diff)
		}
	})
}

// Headers that fill the metadata would not fit there as regular attributes.
func TestFullHeadersKeepTheFormOfARawDelivery(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"\xff", "text"} {
		record := teststack.GzipRecord(t, []byte(body))
		for i := range 10 {
			record.Metadata = append(record.Metadata, item(fmt.Sprint("h", i), strings.Repeat("x", 400)))
		}

		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("events", nil)
			s.CreateQueue("raw", nil)
			topic := s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "events"})
			s.SubscribeRaw(topic, "raw")
			s.WriteRecords("/local/events", 0, "", record)

			got := receiveWithAttributes(s, "raw")
			wantForms(t, []object{got}, encodedForm("gzip", record.Data))
			if diff := cmp.Diff(receiveWithAttributes(s, "events")["MessageAttributes"], got["MessageAttributes"]); diff != "" {
				t.Errorf("raw delivery has changed the attributes:\n%s", diff)
			}
		})
	}
}
