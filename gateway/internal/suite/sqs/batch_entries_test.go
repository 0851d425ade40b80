package sqs_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// batchEntry is a message of a batch. Its ID is also its body.
type batchEntry struct {
	id        string
	partition int // of four
	seconds   int // its delay, and later its visibility timeout
}

// wantBatch makes a batch request with an invalid entry in second place. It checks that only the entries whose IDs begin
// with "bad" fail, and returns the results of the others by ID.
func wantBatch(s *teststack.Stack, action, queueURL string, entries []object) map[string]object {
	s.T.Helper()
	entries = slices.Insert(entries, 1, object{"Id": "bad", "MessageBody": "\x00", "ReceiptHandle": ""})
	response := s.Call(action, object{"QueueUrl": queueURL, "Entries": entries})

	byID := func(list any) map[string]object {
		results := make(map[string]object)
		items, _ := list.([]any)
		for _, item := range items {
			result, _ := item.(object)
			results[teststack.Text(result["Id"])] = result
		}
		return results
	}
	successful, failed := byID(response["Successful"]), byID(response["Failed"])

	for _, e := range entries {
		id := teststack.Text(e["Id"])
		wantFailure := strings.HasPrefix(id, "bad")
		if (failed[id] != nil) != wantFailure || (successful[id] != nil) == wantFailure {
			s.T.Errorf("%s returned %v; want a failure of entry %s: %t", action, response, id, wantFailure)
		}
	}

	return successful
}

// receiveInTurn checks that one message becomes visible every ten seconds, and returns the messages by body.
func receiveInTurn(s *teststack.Stack, queueURL string, bodies ...string) map[string]object {
	s.T.Helper()
	received := make(map[string]object)
	for _, body := range bodies {
		testcheck.Elapse(10 * time.Second)
		got := s.Receive(queueURL, object{"WaitTimeSeconds": 0, "VisibilityTimeout": 70})
		if len(got) != 1 || got[0]["Body"] != body {
			s.T.Fatalf("received %v, want only %s", got, body)
		}
		received[body] = got[0]
	}

	return received
}

// The entries alternate between partitions and shards, and each action goes through another gateway.
func TestEachEntryOfABatchHasItsOwnEffect(t *testing.T) {
	t.Parallel()
	entries := []batchEntry{{"c", 0, 29}, {"a", 3, 9}, {"e", 1, 49}, {"b", 0, 19}, {"f", 3, 59}, {"d", 0, 39}}
	testcheck.InBothOrders(t, entries, func(t *testing.T, entries []batchEntry) {
		teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
			q := f.All[0].CreateQueue("q", teststack.Sharded("q", 2, "YdbMinActivePartitions", "4"))

			var sends []object
			for _, e := range entries {
				sends = append(sends, object{"Id": e.id, "MessageBody": e.id, "MessageGroupId": teststack.GroupInShard(e.partition, 4), "DelaySeconds": e.seconds})
			}
			sent := wantBatch(f.All[0].Stack, "SendMessageBatch", q, sends)
			received := receiveInTurn(f.All[1].Stack, q, "a", "b", "c", "d", "e", "f")
			for body, m := range received {
				if got := sent[body]; got["MessageId"] != m["MessageId"] || got["MD5OfMessageBody"] != m["MD5OfBody"] {
					t.Errorf("the send returned %v, want the ID and digest of %v", got, m)
				}
			}

			withHandles := func(ids string) (list []object) {
				for _, e := range entries {
					if strings.Contains(ids, e.id) {
						list = append(list, object{"Id": e.id, "ReceiptHandle": received[e.id]["ReceiptHandle"], "VisibilityTimeout": e.seconds})
					}
				}
				return slices.Insert(list, 2, object{"Id": "bad-handle", "ReceiptHandle": "junk", "VisibilityTimeout": 1})
			}
			wantBatch(f.All[1].Stack, "ChangeMessageVisibilityBatch", q, withHandles("abcdef"))
			received = receiveInTurn(f.All[2].Stack, q, "a", "b", "c", "d", "e", "f")

			wantBatch(f.All[2].Stack, "DeleteMessageBatch", q, withHandles("cdef"))
			testcheck.Elapse(71 * time.Second)
			if got := slices.Sorted(slices.Values(f.All[0].DrainNow(q))); !slices.Equal(got, []string{"a", "b"}) {
				t.Errorf("the queue has %v, want a and b", got)
			}
		})
	})
}
