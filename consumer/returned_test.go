package consumer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// If a receive fails because the journal stops responding, its lease is released, whether or not it
// became durable.
func TestLeaseOfAFailedEpochIsReleased(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(fifo))
			s.write(0, grouped("g", "a", "b")...)
			s.wantCounts(q, 2, 0, 0)
			release := s.control.HoldAcks(journalPath())
			defer release()
			if got, err := q.Receive(t.Context(), tenForAMinute); !errors.Is(err, consumer.ErrUnavailable) {
				t.Fatalf("received %v, %v while the journal was silent", bodies(got), err)
			}
			release()
			testcheck.Elapse(time.Second)
			for body, m := range s.want(q, "a", "b") {
				if m.ReceiveCount != 1 {
					t.Errorf("fifo %v: the count of %s is %d", fifo, body, m.ReceiveCount)
				}
			}
		})
	}
}

// A receive that fails because a body cannot be reread does not count.
func TestFailedRereadDoesNotCountAsAReceive(t *testing.T) {
	for name, c := range map[string]struct {
		fifo    bool
		attempt string
		count   int
	}{
		"standard":           {false, "", 2},
		"fifo":               {true, "", 2},
		"fifo, with attempt": {true, "r", 2},
	} {
		for way, goOn := range goOnWith {
			t.Run(name+", "+way, func(t *testing.T) {
				bubble(t, 1, func(t *testing.T, s *stack) {
					q := s.c.Queue(spec(c.fifo))
					s.write(0, grouped("g", "m")...)
					s.hide(q, s.want(q, "m")["m"], 0)
					synctest.Wait() // nothing else is read
					s.control.Fail("StreamRead", 1, unavailable)
					request := tenForAMinute
					request.AttemptID = c.attempt
					if got, err := q.Receive(context.Background(), request); !errors.Is(err, consumer.ErrUnavailable) {
						t.Fatalf("received %v, %v without a body", bodies(got), err)
					}
					testcheck.Elapse(time.Second)
					goOn(s)
					q = s.c.Queue(spec(c.fifo))
					m := s.want(q, "m")["m"]
					if m.ReceiveCount != c.count {
						t.Errorf("the count is %d, want %d", m.ReceiveCount, c.count)
					}
					s.delete(q, m)
					s.wantCounts(q, 0, 0, 0)
				})
			})
		}
	}
}

// The memory of received but unencoded messages is bounded. Further receives are rejected without
// changing their messages, and small messages are still delivered.
func TestReceivedMessagesAreBounded(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, plain(strings.Repeat("a", 400<<10), strings.Repeat("b", 400<<10))...)
		one := consumer.ReceiveRequest{Max: 1, Visibility: time.Minute}
		first, err := q.Receive(t.Context(), one)
		testcheck.Must(s.t, err)
		if got, err := q.Receive(t.Context(), one); !errors.Is(err, consumer.ErrBusy) {
			t.Errorf("received %d messages, %v", len(got), err)
		}
		s.delete(q, first...)
		s.write(0, plain("small")...)
		testcheck.Elapse(time.Second)
		s.c.Free(first)
		s.c.Free(first) // a second release has no effect
		second, err := q.Receive(t.Context(), one)
		testcheck.Must(s.t, err)
		if len(second) != 1 || second[0].ReceiveCount != 1 {
			t.Errorf("received %d messages, count %d", len(second), second[0].ReceiveCount)
		}
		third, err := q.Receive(t.Context(), one)
		testcheck.Must(s.t, err)
		if len(third) != 1 {
			t.Error("a small message is refused")
		}
		s.c.Free(second)
		s.c.Free(third)
		if n := s.c.HeldBytes(); n != 0 {
			t.Errorf("%d bytes are held by nobody", n)
		}
	}, func(o *consumer.Options) { o.MaxReceivedBytes = 2 << 20 })
}

// The first response to the attempt ID may have been seen, so a retry that fails leaves the lease alone.
func TestFailedRereadOfARetryKeepsTheLease(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		s.write(0, grouped("g", "m")...)
		request := tenForAMinute
		request.AttemptID = "r"
		first, err := q.Receive(t.Context(), request)
		testcheck.Must(s.t, err)
		synctest.Wait() // nothing else is read
		s.control.Fail("StreamRead", 1, unavailable)
		if got, err := q.Receive(t.Context(), request); !errors.Is(err, consumer.ErrUnavailable) {
			t.Fatalf("received %v, %v without a body", bodies(got), err)
		}
		s.wantNone(q, time.Second)
		s.delete(q, first...)
		s.wantCounts(q, 0, 0, 0)
	})
}

// A receive whose caller leaves while the lease is being journaled does not count, even if the lease has
// ended by then.
func TestReceiveOfACallerThatLeftDoesNotCount(t *testing.T) {
	for name, c := range map[string]struct {
		fifo    bool
		request consumer.ReceiveRequest
	}{
		"standard, ended": {false, consumer.ReceiveRequest{Max: 1}},
		"fifo, ended":     {true, consumer.ReceiveRequest{Max: 1}},
		"with attempt ID": {true, consumer.ReceiveRequest{Max: 1, Visibility: time.Minute, AttemptID: "r"}},
	} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(c.fifo))
			s.write(0, grouped("g", "m")...)
			s.wantCounts(q, 1, 0, 0)
			release := s.control.HoldAcks(journalPath())
			defer release()
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			if got, err := q.Receive(ctx, c.request); !errors.Is(err, consumer.ErrUnavailable) {
				t.Fatalf("%s: received %v, %v while the journal was silent", name, bodies(got), err)
			}
			release()
			testcheck.Elapse(time.Second)
			s.restart()
			if m := s.want(s.c.Queue(spec(c.fifo)), "m")["m"]; m.ReceiveCount != 1 {
				t.Errorf("%s: the count is %d", name, m.ReceiveCount)
			}
		})
	}
}
