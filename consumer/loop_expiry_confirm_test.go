package consumer_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// authority is a RetentionSource with one period for all queues.
type authority struct {
	period, read atomic.Int64 // the true period, and that of the last catch-up, in ns
	calls        atomic.Int64
	hangs        atomic.Bool
}

func (a *authority) CatchUp(ctx context.Context) error {
	a.calls.Add(1)
	if a.hangs.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	period := a.period.Load()
	testcheck.Sleep(5 * time.Millisecond)
	a.read.Store(period)
	return nil
}

func (a *authority) Retention(string, string, uint64) (time.Duration, bool) {
	return time.Duration(a.read.Load()), true
}

// withAuthority runs a test whose queues have a confirmed period of a minute.
func withAuthority(t *testing.T, partitions int64, test func(*testing.T, *stack, *authority)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		a := new(authority)
		a.period.Store(int64(time.Minute))
		withStack(partitions, func(t *testing.T, s *stack) { test(t, s, a) }, func(o *consumer.Options) { o.Retention = a })(t, m)
	})
}

func TestCatchUpsAreSharedAndOnlyForExpiry(t *testing.T) {
	withAuthority(t, 4, func(t *testing.T, s *stack, a *authority) {
		q := s.c.Queue(retaining(false, time.Minute))
		for i := range int64(100) {
			s.write(i%4, plain("m")...)
			testcheck.Elapse(100 * time.Millisecond)
		}
		testcheck.Elapse(49 * time.Second)
		s.wantCounts(q, 100, 0, 0)
		if n := a.calls.Load(); n != 0 {
			t.Errorf("%d catch-ups before any message was due", n)
		}
		testcheck.Elapse(12 * time.Second)
		s.wantCounts(q, 0, 0, 0)
		testcheck.Elapse(time.Hour)
		if n := a.calls.Load(); n > 11 {
			t.Errorf("%d catch-ups for 10 s of expiry", n)
		}
	})
}

func TestExpiredMessagesAreNotDeliveredBeforeTheCatchUp(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		withAuthority(t, 1, func(_ *testing.T, s *stack, _ *authority) {
			s.write(0, grouped("a", "expired")...)
			testcheck.Elapse(time.Minute + time.Millisecond)
			s.write(0, grouped("a", "young")...)
			s.want(s.c.Queue(retaining(fifo, time.Minute)), "young")
		})
	}
}

// The queue is never given the raised period, as if it had been opened by a slow request.
func TestExpiryUsesTheConfirmedPeriod(t *testing.T) {
	withAuthority(t, 1, func(_ *testing.T, s *stack, a *authority) {
		q := s.c.Queue(retaining(false, time.Minute))
		s.write(0, plain("expired")...)
		s.wantCounts(q, 1, 0, 0)
		testcheck.Elapse(30 * time.Second)
		s.write(0, plain("kept")...)
		testcheck.Elapse(30*time.Second + 100*time.Millisecond)
		a.period.Store(int64(time.Hour))
		s.deadLetter("written after the catch-up", 10*time.Minute)
		testcheck.Elapse(5 * time.Minute)
		s.want(q, "kept", "written after the catch-up")
	})
}

func TestDeadLetterBehindAYoungerMessageExpires(t *testing.T) {
	withAuthority(t, 1, func(_ *testing.T, s *stack, _ *authority) {
		s.write(0, plain("young")...)
		s.deadLetter("expired on arrival", 2*time.Minute)
		s.deadLetter("expires later", 50*time.Second)
		q := s.c.Queue(retaining(false, time.Minute))
		s.receiveFor(q, time.Second, 0)
		s.wantCounts(q, 2, 0, 0)
		testcheck.Elapse(11 * time.Second)
		s.want(q, "young")
	})
}

func TestBacklogIsSkippedOnlyAfterACatchUp(t *testing.T) {
	testsize.Large(t)
	const count = 200
	withAuthority(t, 1, func(t *testing.T, s *stack, a *authority) {
		for part := range slices.Chunk(numbered(strings.Repeat(".", 32<<10), count), 50) {
			s.write(0, plain(part...)...)
		}
		testcheck.Elapse(2 * time.Minute)
		a.hangs.Store(true)
		s.c.Queue(retaining(false, time.Minute))
		testcheck.Elapse(time.Minute)
		s.restart()
		q := s.c.Queue(retaining(false, time.Minute))
		s.wantCounts(q, count, 0, 0)
		if got := s.committed(topic, shared, 0); got != 0 {
			t.Errorf("committed offset %d without a catch-up", got)
		}
		a.hangs.Store(false)
		testcheck.Elapse(30 * time.Second)
		s.wantCounts(q, 0, 0, 0)
		if got := s.committed(topic, shared, 0); got != count {
			t.Errorf("committed offset %d, want %d", got, count)
		}
	})
}
