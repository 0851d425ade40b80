package sqs_test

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
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDiscardedResponseDoesNotCount(t *testing.T) {
	little := func(o *gateway.Options) { o.MaxResponseBytes = 1 << 20 }
	teststack.Run(t, teststack.Options{Gateway: little}, func(_ *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		body := strings.Repeat("x", 1<<20)
		s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": "g", "MessageDeduplicationId": "d"})
		s.ErrorCode("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": 5, "ReceiveRequestAttemptId": "a"})
		s.Server.SetLimits(100, 64<<20, 64<<20)
		s.WantFirstReceive(queue)
	})
}

func TestReceiveOfAClientThatLeavesDuringTheAppendDoesNotCount(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("q", nil)
		s.SendGrouped(queue, "a1")
		s.WantVisible(queue, 1)

		time.AfterFunc(2*time.Second, s.Control.HoldAcks(s.JournalPath("q")))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r := s.Request("ReceiveMessage", object{"QueueUrl": queue}).WithContext(ctx)
		r.URL.Path = "/"
		s.Handler.ServeHTTP(httptest.NewRecorder(), r)
		if ctx.Err() == nil {
			t.Fatal("the receive has not waited for its append")
		}

		s.WantFirstReceive(queue)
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
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2))
		attempt := object{"QueueUrl": queue, "ReceiveRequestAttemptId": "a", "WaitTimeSeconds": 5}

		var polls sync.WaitGroup
		for range 2 {
			r := s.Request("ReceiveMessage", attempt)
			r.URL.Path = "/"
			polls.Go(func() { s.Handler.ServeHTTP(timingOutWriter{httptest.NewRecorder()}, r) })
		}
		testcheck.Elapse(time.Second)

		acknowledge := s.Control.HoldAcks(s.JournalPath("q.fifo"))
		for shard, body := range []string{"x", "y"} {
			s.SendToShard(queue, shard, 2, body)
			testcheck.Elapse(200 * time.Millisecond)
		}
		acknowledge()
		synctest.Wait()

		if got := s.Receive(queue, attempt); len(got) != 1 {
			t.Errorf("the retry received %v, want one message", got)
		}
		polls.Wait()
		s.WantFirstReceive(queue)
	})
}
