package gateway_test

import (
	"fmt"
	"slices"
	"testing"

	"sqsgate/codec"
)

func (s *stack) sendWithID(queueURL, body, group, id string) {
	s.t.Helper()
	s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": id})
}

func TestWritersOwnIDWinsOverCopiedItems(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"})
		s.sendWithID(q, "order", "g", "hidden")
		s.wantInOrder(q, "order")

		copied := []string{"__sqs_dlq_source", arnPrefix + "other.fifo", "__sqs_message_id", "copied"}
		for _, item := range s.read("/local/q.fifo", 0)[0].Metadata {
			copied = append(copied, item.GetKey(), string(item.GetValue()))
		}
		var lines []codec.Record
		want := []string{"a", "b", "hidden"} // A writer's ID matches no send.
		for _, id := range want {
			lines = append(lines, textRecord(id, slices.Concat(copied, []string{"message_deduplication_id", id})...))
		}
		s.write("/local/q.fifo", 0, "writer", lines...)
		s.sendWithID(q, "send", "g", "a")

		got := attributeOfEach(s.receiveAll(q), "MessageDeduplicationId")
		if want = append(want, "a"); !slices.Equal(got, want) {
			t.Errorf("received the IDs %q, want %q", got, want)
		}
	})
}

func TestSecondQueueDeliversWhatTheFirstHasAccepted(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		first := s.create("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"})
		second := s.create("q.fifo@audit", object{"FifoQueue": "true"})
		for group := range 20 {
			s.sendWithID(first, "created", fmt.Sprint(group), "version-1")
		}
		if n := len(s.drain(second)); n != 20 {
			t.Errorf("the second queue has delivered %d of 20 sends", n)
		}

		s.call("PurgeQueue", object{"QueueUrl": first})
		s.sendWithID(first, "corrected", "0", "version-1")
		s.sendWithID(first, "retry", "0", "version-1")
		s.wantInOrder(second, "corrected")
	})
}
