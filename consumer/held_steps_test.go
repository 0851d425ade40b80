package consumer_test

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// Each test in this file holds one step open, and checks that a step which depends on it waits.

// wantToWait runs an operation, and checks that it returns only after release has been called, and without an error.
func wantToWait(t *testing.T, what string, release func(), operation func() error) {
	t.Helper()
	result := make(chan error, 1)
	go func() { result <- operation() }()

	testcheck.Elapse(500 * time.Millisecond)
	if len(result) > 0 {
		t.Errorf("%s has returned, want it to wait", what)
	}

	release()
	if err := <-result; err != nil {
		t.Errorf("%s returned %v, want no error", what, err)
	}
}

// faultAppendsOf applies a fault to the later journal appends of one partition. The function appendOnce
// must make only that partition append.
func (s *stack) faultAppendsOf(appendOnce func(), fault topicd.Fault) {
	var session atomic.Uint64
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		if p.Path != journalPath() || request.GetWriteRequest() == nil {
			return topicd.Fault{}
		}

		if session.CompareAndSwap(0, p.Stream) || session.Load() != p.Stream {
			return topicd.Fault{}
		}
		return fault
	})
	appendOnce()
}

func TestOperationsWaitForTheSlowestPartition(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.fifo()
		m := s.want(q, unequalBodies...)
		s.faultAppendsOf(func() { s.delete(q, m["c0"]) }, topicd.Fault{Delay: time.Second})
		release := func() { testcheck.Elapse(time.Second) }

		wantToWait(t, "a delete", release, func() error {
			return errors.Join(q.Delete(t.Context(), []string{m["a0"].Handle, m["c1"].Handle, m["b0"].Handle})...)
		})
		wantToWait(t, "a send of duplicates", release, func() error {
			duplicates := slices.Concat(grouped("a1", "a1"), grouped("c2", "c2"), grouped("b1", "b1"))
			return sendWith(t.Context(), q, s.writeTo(0), duplicates...)[1].Err
		})
		wantToWait(t, "a move that finds nothing", release, func() error {
			_, err := q.MoveBelow(t.Context(), consumer.TargetOf("x"), 1, s.ends(2, 5, 3))
			return err
		})
		wantToWait(t, "a release of rejected messages", release, func() error { return q.ReleaseRejected(t.Context()) })
		wantToWait(t, "a purge", release, func() error { return q.PurgeTo(t.Context(), nil) })
	})
}

// A move has three steps: the journal records it, the target stores the message, and the journal records the outcome.
func TestEachStepOfAMoveWaitsForThePreviousOne(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.resolveOnly("x")
		s.moving(t)
		s.write(0, plain("m")...)
		q := s.standard()
		s.wantCounts(q, 1, 0, 0)

		recordStart := s.control.HoldAcks(journalPath())
		store := s.control.HoldAcks(dead)
		result := make(chan error, 1)
		go func() {
			_, err := q.Edit(t.Context(), lease.Redrive, 0, []lease.Pick{{Target: consumer.TargetOf("x")}})
			result <- err
		}()
		testcheck.Elapse(time.Second)
		s.wantMoved(t)

		recordStart()
		testcheck.Elapse(1500 * time.Millisecond)
		s.wantMoved(t, "m")
		s.wantCounts(q, 0, 1, 0)

		recordOutcome := s.control.HoldAcks(journalPath())
		store()
		testcheck.Elapse(1200 * time.Millisecond)
		s.wantCommitted(0)

		wantToWait(t, "the move", recordOutcome, func() error { return <-result })
		s.commits(0, 1)
	})
}

// The second delete is applied in memory before the append of the first is acknowledged.
func TestCommitCoversOnlyDurableDeletes(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, plain("a", "b")...)
		m := s.want(q, "a", "b")

		var deletes sync.WaitGroup
		defer deletes.Wait()
		acknowledge := s.control.HoldAcks(journalPath())
		for _, body := range []string{"a", "b"} {
			deletes.Go(func() { q.Delete(t.Context(), []string{m[body].Handle}) })
			synctest.Wait()
		}
		s.dropAppends()
		acknowledge()

		testcheck.Elapse(2 * time.Second)
		s.wantCommitted(1)
	})
}

// lapsingHome owns every queue, but its ownership lease can lapse.
type lapsingHome struct {
	soleHome
	lapsed atomic.Bool
}

func (h *lapsingHome) Mandate(string) bool { return !h.lapsed.Load() }

// The lease lapses when the partition fences its journal, which holds the opening at its last step.
func TestOpeningPartitionWaitsForItsLeaseAndGetsNewSettings(t *testing.T) {
	bubbleIn(t, homeMode, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("m")...)
		s.hide(s.standard(), s.want(s.standard(), "m")["m"], 0)

		home := &lapsingHome{coordinated: true}
		s.options.Home = home
		s.moving(t)
		stopWatching := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer); response.GetWriteResponse() != nil {
				home.lapsed.Store(true)
			}
			return topicd.Fault{}
		})
		s.standard()
		testcheck.Elapse(time.Second)
		stopWatching()

		q := s.c.Queue(oneReceive())
		wantToWait(t, "a count", func() { home.lapsed.Store(false) }, func() error {
			_, err := q.Counts(t.Context())
			return err
		})

		s.wantNone(q, time.Second)
		s.wantMoved(t, "m")
	})
}

// The child opens while the parent's last message of a group is deleted only in memory.
func TestNewChildWaitsUntilItsParentsDeleteIsDurable(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		q := s.fifo()
		s.write(0, grouped("g", "1")...)
		first := s.want(q, "1")["1"]

		s.dropAppends()
		result := make(chan error, 1)
		go func() { result <- q.Delete(t.Context(), []string{first.Handle})[0] }()
		synctest.Wait()
		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(1, grouped("g", "2")...)

		s.wantNone(q, 2*time.Second)
		if err := <-result; !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("the lost delete returned %v, want ErrUnavailable", err)
		}

		testcheck.Elapse(time.Minute)
		s.delete(q, s.wantOnly(q, "1")["1"])
		s.wantOnly(q, "2")
	})
}

// The parent is served but cannot be read, so it does not know its last deduplication ID yet.
func TestChildWaitsForAllDeduplicationIDsOfItsParent(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		q := s.fifo()
		s.write(0, grouped("h", "read")...)
		s.want(q, "read")

		mend := s.failReadOpenings(0)
		s.write(0, message{body: "original", group: "g", deduplication: "d", private: true})
		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(1, message{body: "duplicate", group: "g", deduplication: "d", private: true})
		s.write(1, grouped("g", "next")...)
		testcheck.Elapse(3 * time.Second)
		mend()
		testcheck.Elapse(10 * time.Second)

		s.delete(q, s.wantOnly(q, "original")["original"])
		s.wantOnly(q, "next")
	})
}

// Opening would fence the journal before the queue that is closing has stored its last changes.
func TestReopenedQueueWaitsUntilItHasClosed(t *testing.T) {
	bubbleIn(t, homeMode, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, plain("a", "b")...)
		m := s.want(q, "a", "b")
		s.faultAppendsOf(func() { s.delete(q, m["a"]) }, topicd.Fault{Delay: 800 * time.Millisecond})

		s.c.Forget(topic, shared, 7)
		wantToWait(t, "a delete in the reopened queue", func() {}, func() error {
			return s.standard().Delete(t.Context(), []string{m["b"].Handle})[0]
		})
	})
}

// The new owner fences the journal as soon as Move returns. The change of ownership has already begun to close the queue.
func TestHandOffWaitsForTheSlowestPartition(t *testing.T) {
	testcheck.InBothOrders(t, []int64{0, 1}, func(t *testing.T, ids []int64) {
		twoGateways(t, 2, func(t *testing.T, s *stack, w *routing, a, b *consumer.Consumer, _ map[string]*gatewayHome) {
			s.write(ids[0], plain("first", "pending", "kept")...)
			s.write(ids[1], plain("other")...)
			q := a.Queue(spec(false))
			m := s.want(q, "first", "pending", "kept", "other")

			// The delete and the last snapshot are each delayed.
			s.faultAppendsOf(func() { s.delete(q, m["first"]) }, topicd.Fault{Delay: 400 * time.Millisecond})
			deleted := make(chan error, 1)
			go func() { deleted <- q.Delete(t.Context(), []string{m["pending"].Handle})[0] }()
			synctest.Wait()
			w.move("b")
			synctest.Wait()

			wantToWait(t, "Move", func() {}, func() error {
				a.HandOff(topic, shared)
				return nil
			})
			if err := <-deleted; err != nil {
				t.Errorf("the pending delete returned %v, want no error", err)
			}
			s.wantCounts(b.Queue(spec(false)), 0, 2, 0)
		})
	})
}

// A Consumer looks for idle queues every 15 seconds. With idleLimit, the check at closingCheck is the first to find one.
const (
	idleLimit    = 65 * time.Second
	closingCheck = 75 * time.Second
)

// The check has found the queue idle, and is waiting for one partition to report its in-flight messages.
func TestRequestDuringTheIdleCheckKeepsTheQueueOpen(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(1, plain("m")...)
		testcheck.Elapse(closingCheck - time.Second)

		resume := make(chan struct{})
		q.Loops(t.Context())[0].Park(resume)
		testcheck.Elapse(2 * time.Second)
		q = s.standard()
		close(resume)
		testcheck.Elapse(time.Second)

		if n := s.c.OpenQueues(); n != 1 {
			t.Fatalf("%d queues are open just after a request, want 1", n)
		}
		s.delete(q, s.wantOnly(q, "m")["m"])

		testcheck.Elapse(closingCheck)
		if n := s.c.OpenQueues(); n != 0 {
			t.Errorf("%d queues are open after another idle period, want 0", n)
		}
	}, idleAfter(idleLimit))
}

// The idle queue is writing its last snapshot, which a reopened queue would fence.
func TestRequestWaitsUntilAnIdleQueueHasClosed(t *testing.T) {
	bubbleIn(t, homeMode, 2, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(1, plain("returned", "deleted")...)
		m := s.want(q, "returned", "deleted")
		s.hide(q, m["returned"], 0)
		s.faultAppendsOf(func() { s.delete(q, m["deleted"]) }, topicd.Fault{Delay: 2 * time.Second})
		testcheck.Elapse(closingCheck)

		wantToWait(t, "a count in the reopened queue", func() {}, func() error {
			_, err := s.standard().Counts(t.Context())
			return err
		})
		if got := s.wantOnly(s.standard(), "returned")["returned"].ReceiveCount; got != 2 {
			t.Errorf("the receive count is %d, want 2", got)
		}
	}, idleAfter(idleLimit))
}
