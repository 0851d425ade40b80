package gateway_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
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

func TestReceiveThatLosesItsPartitionMapDoesNotCount(t *testing.T) {
	upgrading := func(o *catalog.Options) { o.Level = func() format.Level { return format.DefaultGroups } }
	inBubble(t, parts{catalog: upgrading, gateway: impatient}, func(_ *testing.T, s *stack) {
		const topic = "/local/q.fifo"
		queue := s.create("q.fifo", sharded("q.fifo", 1))
		s.sendGrouped(queue, "a1")
		s.wantVisible(queue, 1)

		acknowledge := s.control.HoldAcks(s.journalOf("q.fifo"))
		time.AfterFunc(100*time.Millisecond, func() {
			s.pool.Forget(topic)
			acknowledge()
		})
		mend := s.control.Intercept(failing("DescribeTopic", topic))
		s.wantError("ReceiveMessage", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, 503, "")
		mend()

		s.wantFirstReceive(queue)
	})
}

// timingOutWriter is a connection that accepts no byte, and fails after a second.
type timingOutWriter struct{ http.ResponseWriter }

func (timingOutWriter) Write([]byte) (int, error) {
	testcheck.Sleep(time.Second)
	return 0, os.ErrDeadlineExceeded
}

// Two polls with one attempt ID lease a message each, and neither response arrives. A retry delivers only one of them.
func TestRetryKeepsNoLeaseInASecondShard(t *testing.T) {
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		queue := s.create("q.fifo", sharded("q.fifo", 2))
		attempt := object{"QueueUrl": queue, "ReceiveRequestAttemptId": "a", "WaitTimeSeconds": 5}

		var polls sync.WaitGroup
		for range 2 {
			r := s.request("ReceiveMessage", attempt)
			r.URL.Path = "/"
			polls.Go(func() { s.handler.ServeHTTP(timingOutWriter{httptest.NewRecorder()}, r) })
		}
		testcheck.Elapse(time.Second)

		acknowledge := s.control.HoldAcks(s.journalOf("q.fifo"))
		for shard, body := range []string{"x", "y"} {
			s.sendTo(queue, shard, 2, body)
			testcheck.Elapse(200 * time.Millisecond)
		}
		acknowledge()
		synctest.Wait()

		if got := s.messages(queue, attempt); len(got) != 1 {
			t.Errorf("the retry received %v, want one message", got)
		}
		polls.Wait()
		s.wantFirstReceive(queue)
	})
}
