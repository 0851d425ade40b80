package mixed_test

import (
	"fmt"
	"slices"
	"testing"

	"sqsgate/codec"
	"sqsgate/internal/testing/teststack"
)

func sendWithID(s *teststack.Stack, queueURL, body, group, id string) {
	s.T.Helper()
	s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": id})
}

// A known limit: if a writer without a producer ID copies the __sqs_ items, the queue takes its message for an SQS
// send, and compares its ID with those of other sends.
func TestWritersOwnIDWinsOverCopiedItems(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"})
		sendWithID(s, q, "order", "g", "hidden")
		wantInOrder(s, q, "order")

		copied := []string{"__sqs_dlq_source", teststack.QueueARNPrefix + "other.fifo", "__sqs_message_id", "copied"}
		for _, item := range s.ReadRecords("/local/q.fifo", 0)[0].Metadata {
			copied = append(copied, item.GetKey(), string(item.GetValue()))
		}
		var lines []codec.Record
		want := []string{"a", "b", "hidden"} // A writer's ID matches no send.
		for _, id := range want {
			lines = append(lines, teststack.TextRecord(id, slices.Concat(copied, []string{"message_deduplication_id", id})...))
		}
		s.WriteRecords("/local/q.fifo", 0, "writer", lines...)
		sendWithID(s, q, "send", "g", "a")

		got := attributeOfEach(receiveAll(s, q), "MessageDeduplicationId")
		if want = append(want, "a"); !slices.Equal(got, want) {
			t.Errorf("received the IDs %q, want %q", got, want)
		}
	})
}

func TestSecondQueueDeliversWhatTheFirstHasAccepted(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		first := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"})
		second := s.CreateQueue("q.fifo@audit", object{"FifoQueue": "true"})
		for group := range 20 {
			sendWithID(s, first, "created", fmt.Sprint(group), "version-1")
		}
		if n := len(s.Drain(second)); n != 20 {
			t.Errorf("the second queue has delivered %d of 20 sends", n)
		}

		s.Call("PurgeQueue", object{"QueueUrl": first})
		sendWithID(s, first, "corrected", "0", "version-1")
		sendWithID(s, first, "retry", "0", "version-1")
		wantInOrder(s, second, "corrected")
	})
}
