package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

func idleAfter(d time.Duration) func(*consumer.Options) {
	return func(o *consumer.Options) { o.IdleAfter = d }
}

// An idle queue is closed. When it is reopened, its receive counts, delays, deletes and deduplication
// IDs are intact.
func TestIdleQueueIsClosed(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			open := func() *consumer.Queue { return s.c.Queue(spec(fifo)) }
			s.write(0, grouped("g", "deleted", "twice", "left")...)
			q := open()
			for body, m := range s.want(q, "deleted", "twice", "left") {
				if body == "deleted" {
					s.delete(q, m)
				} else {
					s.hide(q, m, 0)
				}
			}
			testcheck.Elapse(150 * time.Second)
			if n := s.c.OpenQueues(); n != 0 {
				t.Fatalf("fifo %v: %d queues are open after two and a half minutes", fifo, n)
			}
			// Reading the counts does not open the queue.
			counts := func(want int64) {
				t.Helper()
				got, err := s.c.CountsAt(t.Context(), spec(fifo), nil)
				if want := (consumer.Counts{Visible: want}); err != nil || got != want || s.c.OpenQueues() != 0 {
					t.Errorf("fifo %v: counts %+v, %v, want %+v; %d queues are open", fifo, got, err, want, s.c.OpenQueues())
				}
			}
			counts(2)
			s.write(0, grouped("h", "new")...)
			counts(3)
			if fifo {
				if !s.probe(open(), "gtwice", "g").duplicate {
					t.Error("an id was forgotten with the queue")
				}
				testcheck.Elapse(3 * time.Minute)
			}
			s.wantCounts(open(), 3, 0, 0)
			for body, m := range s.want(open(), "twice", "left", "new") {
				if m.ReceiveCount != 2 && body != "new" {
					t.Errorf("fifo %v: %s was received %d times", fifo, body, m.ReceiveCount)
				}
			}
		}, idleAfter(time.Minute))
	}
}

// A queue with messages in flight or a waiting long poll is not idle.
func TestBusyQueueStaysOpen(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, plain("m")...)
		got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: 5 * time.Minute})
		testcheck.Must(s.t, err)
		testcheck.Elapse(4 * time.Minute)
		if n := s.c.OpenQueues(); n != 1 {
			t.Fatalf("%d queues are open while a message is in flight", n)
		}
		s.delete(s.standard(), got...)
		done := make(chan []consumer.Received, 1)
		go func() {
			got, err := s.standard().Receive(context.WithoutCancel(t.Context()), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute, Wait: 5 * time.Minute})
			if err != nil {
				t.Error(err)
			}
			done <- got
		}()
		testcheck.Elapse(4 * time.Minute)
		s.write(0, plain("late")...)
		if got := <-done; len(got) != 1 {
			t.Errorf("the poll got %v", bodies(got))
		}
	}, idleAfter(time.Minute))
}

// In-flight messages keep a queue open even if they are not loaded, as happens after a restart when
// enough other messages precede them.
func TestQueueWithUnloadedLeasesStaysOpen(t *testing.T) {
	testsize.Large(t)
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			const count, returned = 6000, 5000
			q := s.c.Queue(spec(fifo))
			var all []message
			for i := range count {
				all = append(all, grouped(fmt.Sprint("g", i), fmt.Sprint(i, strings.Repeat(".", 2000)))...)
			}
			for part := range slices.Chunk(all, 500) {
				s.write(0, part...)
			}
			var got []consumer.Received
			for len(got) < count {
				got = append(got, s.receiveFor(q, time.Second, 10*time.Minute)...)
			}
			for part := range slices.Chunk(got[:returned], 10) {
				s.releaseAll(q, part)
			}
			s.restart()
			s.wantCounts(s.c.Queue(spec(fifo)), returned, count-returned, 0)
			testcheck.Elapse(5 * time.Minute)
			if n := s.c.OpenQueues(); n != 1 {
				t.Fatalf("fifo %v: %d queues are open while messages are in flight", fifo, n)
			}
			testcheck.Elapse(7 * time.Minute)
			if n := s.c.OpenQueues(); n != 0 {
				t.Errorf("fifo %v: %d queues are open when none is in flight any more", fifo, n)
			}
		}, idleAfter(time.Minute))
	}
}

// A queue that cannot be served stays open and counted without any request, until the cause is gone.
func TestFailingQueueStaysOpen(t *testing.T) {
	for _, method := range []string{"StreamWrite", "StreamRead", "DescribeTopic"} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			registry := prometheus.NewRegistry()
			s.write(0, plain("m")...)
			s.closeConsumer(s.c)
			s.options.Registerer = registry
			s.c = s.another("last")
			allow := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Method == method {
					return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
				}
				return topicd.Fault{}
			})

			s.standard()
			testcheck.Elapse(2 * time.Minute)
			if n := unserved(t, registry); n != 1 {
				t.Errorf("while %s fails, %v partitions are unserved, want 1", method, n)
			}

			allow()
			testcheck.Elapse(time.Minute)
			if n, open := unserved(t, registry), s.c.OpenQueues(); n != 0 || open != 0 {
				t.Errorf("after %s has recovered, %v partitions are unserved and %d queues are open", method, n, open)
			}
		}, idleAfter(time.Minute))
	}
}
