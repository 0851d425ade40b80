package admin_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestPeekAtAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		u := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		home, others := f.Owner("q.fifo")
		sent := home.Call("SendMessage", object{
			"QueueUrl": u, "MessageBody": "one", "MessageGroupId": "g", "MessageDeduplicationId": "1",
			"MessageAttributes": object{"key": object{"DataType": "Binary", "BinaryValue": "AP8="}},
		})
		attributes := teststack.Nested(home.Receive(u, object{"VisibilityTimeout": 60, "AttributeNames": []string{"All"}})[0], "Attributes")
		home.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "two", "MessageGroupId": "g"})
		millis := func(name string) (ms int64) {
			testcheck.Must(t, json.Unmarshal([]byte(teststack.Text(attributes[name])), &ms))
			return ms
		}
		first := operator.Message{
			ID: teststack.Text(sent["MessageId"]), State: "in_flight", ReceiveCount: 1, Group: "g", DeduplicationID: "1", SenderID: teststack.Text(attributes["SenderId"]),
			Sent: millis("SentTimestamp"), FirstReceived: millis("ApproximateFirstReceiveTimestamp"),
			Arrived:    millis("SentTimestamp"),
			VisibleAt:  millis("ApproximateFirstReceiveTimestamp") + time.Minute.Milliseconds(),
			Attributes: []operator.MessageAttribute{{Name: "key", Type: "Binary", Value: "AP8="}},
			Producer:   home.ReadRecords("/local/q.fifo", 0)[0].ProducerID,
			Body:       operator.Body{Text: "one", Size: 3, StoredSize: 3},
		}
		for _, at := range []*teststack.FleetMember{home, others[0]} {
			page := at.PeekMessages("q.fifo/messages?limit=1")
			if diff := cmp.Diff([]operator.Message{first}, page.Messages); diff != "" {
				t.Errorf("the first page at %s (-want +got):\n%s", at.Name, diff)
			}
			page = at.PeekMessages("q.fifo/messages?limit=1&page_token=" + page.NextPageToken)
			if len(page.Messages) != 1 || page.Messages[0].Body.Text != "two" || page.Messages[0].State != "visible" || page.NextPageToken != "" {
				t.Errorf("the second page at %s: %+v", at.Name, page)
			}
			var blocked admin.BlockedGroupList
			at.AdminGet("q.fifo/blocked-groups", http.StatusOK, &blocked)
			if diff := cmp.Diff([]admin.BlockedGroup{{Group: "g", Reason: "in_flight", Waiting: 1, Message: first}}, blocked.Groups); diff != "" {
				t.Errorf("the blocked groups at %s (-want +got):\n%s", at.Name, diff)
			}
			if body := at.AdminGet("q.fifo/messages?group=other", http.StatusOK, nil); !strings.Contains(body, `"messages": []`) {
				t.Errorf("an empty page at %s: %s", at.Name, body)
			}
			if body := at.AdminGet("q.fifo/messages?partition=9", http.StatusBadRequest, nil); !strings.Contains(body, "no partition 9") {
				t.Errorf("an unknown partition at %s: %s", at.Name, body)
			}
		}
	})
}

func TestPeekShowsTheSourceOfADeadLetter(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	dead := s.CreateQueue("dead", nil)
	arn := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": dead, "AttributeNames": []string{"QueueArn"}}), "Attributes")["QueueArn"]
	u := s.CreateQueue("source", object{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "` + teststack.Text(arn) + `"}`})
	id := s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "poison"})["MessageId"]
	s.Receive(u, object{"VisibilityTimeout": 0})
	s.Receive(u, object{"WaitTimeSeconds": 0})
	s.Receive(dead, nil)
	if got := s.PeekMessages("dead/messages").Messages; len(got) != 1 || got[0].ID != id || got[0].DeadLetterSource != "source" || got[0].ReceiveCount != 2 {
		t.Errorf("got %+v, want message %s from source, with one receive in each queue", got, id)
	}
}

func TestPeekDecodesBodiesWithinLimits(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	small, bomb := teststack.GzipRecord(t, []byte("a\x1b\u009b")), teststack.GzipRecord(t, make([]byte, 9<<20))
	s.WriteRecords("/local/q", 0, "writer", small, bomb,
		codec.Record{Codec: codec.Raw, Data: []byte("abcdé")},
		codec.Record{Codec: codec.Raw, Data: []byte("\xff\x00")},
		codec.Record{Codec: 10001, Data: []byte("abc")},
	)
	var page admin.MessageList
	if raw := s.AdminGet("q/messages?body_limit=5", http.StatusOK, &page); !strings.Contains(raw, `"a\u001b\u009b"`) {
		t.Errorf("the control characters are not escaped: %q", raw)
	}
	var got []operator.Body
	for _, m := range page.Messages {
		got = append(got, m.Body)
	}
	if diff := cmp.Diff([]operator.Body{
		{Text: "a\x1b\u009b", Size: 4, StoredSize: len(small.Data), Encoding: "gzip"},
		{
			Binary: bomb.Data[:5], Size: len(bomb.Data), StoredSize: len(bomb.Data), Truncated: true, Encoding: "gzip",
			LastError: `decoding "gzip" body: decoded body is too large: more than 8388608 bytes`,
		},
		{Text: "abcd", Size: 6, StoredSize: 6, Truncated: true},
		{Binary: []byte("\xff\x00"), Size: 2, StoredSize: 2, Encoding: "base64"},
		{Text: "abc", Size: 3, StoredSize: 3, Encoding: "10001", LastError: `the gateway cannot decompress the encoding "10001"`},
	}, got); diff != "" {
		t.Errorf("bodies (-want +got):\n%s", diff)
	}
}

func TestPeekEndsAPageAtItsSizeAndDecodingLimits(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	for name, c := range map[string]struct {
		record codec.Record
		first  int
	}{
		"large":   {teststack.GzipRecord(t, bytes.Repeat([]byte("x"), 1<<20)), 3},
		"corrupt": {codec.Record{Codec: codec.Gzip, Data: []byte("not gzip")}, 8},
	} {
		s.CreateQueue(name, nil)
		s.WriteRecords("/local/"+name, 0, "writer", slices.Repeat([]codec.Record{c.record}, c.first+1)...)
		page, err := s.Server.Overview().Messages(t.Context(), name, admin.MessageQuery{BodyLimit: operator.MaxBodyLimit})
		testcheck.Must(t, err)
		rest := s.PeekMessages(name + "/messages?page_token=" + page.NextPageToken)
		if len(page.Messages) != c.first || len(rest.Messages) != 1 || rest.Messages[0].Offset != int64(c.first) {
			t.Errorf("%s: pages of %d and %d messages, want %d and 1", name, len(page.Messages), len(rest.Messages), c.first)
		}
	}
}

func TestPeekRejectsInvalidQueries(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
	s.CreateQueue("dir/q", nil)
	s.WriteRecords("/local/dir/q", 0, "writer", slices.Repeat([]codec.Record{{Codec: codec.Raw, Data: []byte("x")}}, 2)...)
	token := s.PeekMessages("dir/q/messages?limit=1").NextPageToken
	for path, want := range map[string]string{
		"q.fifo/messages?state=gone":                       "must be visible, in_flight, delayed or deleted",
		"q.fifo/messages?limit=1001":                       "from 1 to 1000",
		"q.fifo/messages?body_limit=0":                     "from 1 to 2097152",
		"q.fifo/messages?partition=-1":                     "partition is",
		"q.fifo/messages?offset=1":                         "offset requires partition",
		"q.fifo/messages?page_token=eA":                    "not a valid page token",
		"q.fifo/messages?page_token=" + token:              "belongs to another queue",
		"dir%2Fq/messages?partition=1&page_token=" + token: "another partition",
		"q.fifo/blocked-groups?state=visible":              "cannot be filtered by state",
		"dir/q/blocked-groups":                             "only FIFO queues",
	} {
		if got := s.AdminGet(path, http.StatusBadRequest, nil); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", path, got, want)
		}
	}
	s.AdminGet("missing/messages", http.StatusNotFound, nil)
}

func TestAQueueMayBeNamedMessages(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("dir/messages", nil), "MessageBody": "x"})
	if q := describeQueue(t, adminPort(t, s), "dir/messages"); q.Name != "dir/messages" {
		t.Errorf("described %+v", q)
	}
	if page := s.PeekMessages("dir/messages/messages"); len(page.Messages) != 1 {
		t.Errorf("peeked %+v", page)
	}
}
