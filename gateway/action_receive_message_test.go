package gateway_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
)

// wantFirstReceive checks that the queue's only message is delivered, and that no earlier receive has counted.
func (s *stack) wantFirstReceive(queueURL string) {
	s.t.Helper()
	got := s.messages(queueURL, object{"AttributeNames": []string{"All"}})
	if len(got) != 1 {
		s.t.Fatalf("received %d messages, want 1", len(got))
	}
	if attributes, _ := got[0]["Attributes"].(object); attributes["ApproximateReceiveCount"] != "1" {
		s.t.Errorf("the message has the attributes %v, want a receive count of 1", attributes)
	}
}

// Until an upgrade is complete, the sequence numbers need a description, which fails for longer than the visibility timeout.
func TestReceiveWithoutSequenceNumbersDoesNotCount(t *testing.T) {
	upgrading := func(o *catalog.Options) { o.Level = func() format.Level { return format.DefaultGroups } }
	inBubble(t, parts{catalog: upgrading}, func(t *testing.T, s *stack) {
		const topic = "/local/q.fifo"
		queue := s.create("q.fifo", object{"FifoQueue": "true", "VisibilityTimeout": "1"})
		s.call("SendMessage", object{"QueueUrl": queue, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"})
		s.attributes(queue) // opens the queue
		s.pool.Forget(topic)
		release := s.control.FailLookups(topic, 1000)
		if code := s.rejected("ReceiveMessage", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}); code != "ServiceUnavailable" {
			t.Errorf("the receive failed with %s", code)
		}
		release()
		s.wantFirstReceive(queue)
	})
}

func TestDiscardedResponseDoesNotCount(t *testing.T) {
	little := func(o *gateway.Options) { o.MaxAnswerBytes = 1 << 20 }
	inBubble(t, parts{gateway: little}, func(_ *testing.T, s *stack) {
		queue := s.create("q.fifo", object{"FifoQueue": "true"})
		body := strings.Repeat("x", 1<<20)
		s.call("SendMessage", object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": "g", "MessageDeduplicationId": "d"})
		s.rejected("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": 5, "ReceiveRequestAttemptId": "a"})
		s.server.SetLimits(100, 64<<20, 64<<20)
		s.wantFirstReceive(queue)
	})
}

func TestReceiveOfAClientThatLeavesDuringTheAppendDoesNotCount(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		queue := s.create("q", nil)
		s.sendGrouped(queue, "a1")
		s.wantVisible(queue, 1)

		time.AfterFunc(2*time.Second, s.control.HoldAcks(s.journalOf("q")))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r := s.request("ReceiveMessage", object{"QueueUrl": queue}).WithContext(ctx)
		r.URL.Path = "/"
		s.handler.ServeHTTP(httptest.NewRecorder(), r)
		if ctx.Err() == nil {
			t.Fatal("the receive has not waited for its append")
		}

		s.wantFirstReceive(queue)
	})
}
