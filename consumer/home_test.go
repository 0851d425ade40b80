package consumer_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// routing decides which of several consumers on one server owns the queues.
type routing struct {
	mu      sync.Mutex
	home    string
	changed chan struct{}
}

// gatewayHome is the Home of one consumer.
type gatewayHome struct {
	w    *routing
	name string
	// frozen is its stale view while it gets no updates; "" = the current view.
	frozen string
	// without is set while it has no ownership lease.
	without bool
}

func newRouting(home string) *routing { return &routing{home: home, changed: make(chan struct{})} }

func (w *routing) move(to string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.home = to
	close(w.changed)
	w.changed = make(chan struct{})
}

// with runs f under the lock.
func (w *routing) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (p *gatewayHome) Here(string) bool {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.frozen != "" {
		return p.frozen == p.name
	}
	return p.w.home == p.name
}

func (p *gatewayHome) Coordinated() bool { return true }

func (p *gatewayHome) Mandate(queue string) bool {
	here := p.Here(queue)
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return here && p.frozen == "" && !p.without
}

func (p *gatewayHome) HandOff(context.Context, string) {}

func (p *gatewayHome) Changed() <-chan struct{} {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return p.w.changed
}

// twoGateways runs test with two consumers, a and b; a owns every queue.
func twoGateways(t *testing.T, partitions int64, test func(t *testing.T, s *stack, w *routing, a, b *consumer.Consumer, at map[string]*gatewayHome)) {
	t.Helper()
	bubbleIn(t, homeMode, partitions, func(t *testing.T, s *stack) {
		w := newRouting("a")
		at := map[string]*gatewayHome{"a": {w: w, name: "a"}, "b": {w: w, name: "b"}}
		made := func(name string) *consumer.Consumer {
			s.options.Home = at[name]
			return s.another(name)
		}
		a, b := made("a"), made("b")
		defer s.closeConsumer(a)
		defer s.closeConsumer(b)
		test(t, s, w, a, b, at)
	})
}

// A queue moves with its messages, leases, counts and deletes, and waiting calls fail with ErrMoved.
func TestQueueMoves(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		for _, partitions := range []int64{1, 3} {
			twoGateways(t, partitions, func(t *testing.T, s *stack, w *routing, a, b *consumer.Consumer, _ map[string]*gatewayHome) {
				s.write(0, grouped("g", "one")...)
				s.write(partitions-1, grouped("h", "two")...)
				q := a.Queue(spec(fifo))
				got := s.want(q, "one", "two")
				s.delete(q, got["one"])
				if _, err := b.Queue(spec(fifo)).Receive(t.Context(), tenForAMinute); !errors.Is(err, consumer.ErrMoved) {
					t.Fatalf("a receive where the queue has no home: %v, want ErrMoved", err)
				}
				waiting := make(chan error, 1)
				go func() {
					_, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute, Wait: 20 * time.Second})
					waiting <- err
				}()
				testcheck.Elapse(2 * time.Second)
				if committed := s.committed(topic, shared, 0); committed != 1 {
					t.Errorf("committed %d, want 1", committed)
				}
				w.move("b")
				if err := <-waiting; !errors.Is(err, consumer.ErrMoved) {
					t.Errorf("a poll that waits: %v, want ErrMoved", err)
				}
				testcheck.Elapse(time.Second)
				if err := q.Delete(t.Context(), []string{got["two"].Handle})[0]; !errors.Is(err, consumer.ErrMoved) {
					t.Errorf("a delete at the old home: %v, want ErrMoved", err)
				}
				moved := b.Queue(spec(fifo))
				s.wantCounts(moved, 0, 1, 0)
				s.delete(moved, got["two"])
				s.wantNone(moved, 2*time.Minute)
				s.wantCounts(moved, 0, 0, 0)
				testcheck.Elapse(2 * time.Second)
				if committed := s.committed(topic, shared, partitions-1); committed < 1 {
					t.Errorf("committed %d by the new home, want 1", committed)
				}
			})
		}
	}
}

// An owner that gets no updates is replaced. It does not take the queue back after it has been fenced,
// and learns of the move then.
func TestPausedOwnerDoesNotFenceItsSuccessor(t *testing.T) {
	twoGateways(t, 1, func(t *testing.T, s *stack, w *routing, a, b *consumer.Consumer, at map[string]*gatewayHome) {
		s.write(0, plain("one", "two", "three")...)
		q := a.Queue(spec(false))
		got := s.want(q, "one", "two", "three")
		w.with(func() { at["a"].frozen = "a" })
		w.move("b")
		next := b.Queue(spec(false))
		s.delete(next, got["one"])
		testcheck.Elapse(5 * time.Second)
		if err := q.Delete(t.Context(), []string{got["two"].Handle})[0]; !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("a delete at the sleeper: %v, want ErrUnavailable", err)
		}
		testcheck.Elapse(5 * time.Second)
		s.delete(next, got["two"])
		w.with(func() { at["a"].frozen = "" })
		w.move("b")
		testcheck.Elapse(time.Second)
		if err := q.Delete(t.Context(), []string{got["three"].Handle})[0]; !errors.Is(err, consumer.ErrMoved) {
			t.Errorf("a delete at the sleeper, awake: %v, want ErrMoved", err)
		}
		s.delete(next, got["three"])
		s.wantNone(next, 2*time.Minute)
	})
}

// A queue that is reopened while it is closing, and then moves, does not stay open.
func TestReopenedQueueMoves(t *testing.T) {
	twoGateways(t, 1, func(t *testing.T, s *stack, w *routing, a, _ *consumer.Consumer, _ map[string]*gatewayHome) {
		s.write(0, plain("one")...)
		s.want(a.Queue(spec(false)), "one")
		release := s.control.HoldAcks(journalPath()) // its last snapshot takes a while
		a.Forget(topic, shared, 7)
		a.Queue(spec(false))
		w.move("b")
		testcheck.Elapse(time.Second)
		release()
		testcheck.Elapse(10 * time.Second)
		if err := a.Ready(); err != nil {
			t.Errorf("after the queue has moved: %v", err)
		}
	})
}

// A gateway that leaves waits for the last snapshot of a queue, whichever caller has begun to close it.
func TestMoveAllWaitsForTheLastSnapshot(t *testing.T) {
	const slow = 500 * time.Millisecond
	for _, head := range []time.Duration{0, slow / 2} {
		twoGateways(t, 1, func(t *testing.T, s *stack, w *routing, a, _ *consumer.Consumer, _ map[string]*gatewayHome) {
			s.write(0, plain("one")...)
			s.want(a.Queue(spec(false)), "one")
			began := time.Now()
			time.AfterFunc(slow, s.control.HoldAcks(journalPath()))
			w.move("b")
			testcheck.Elapse(head)
			a.HandOffAll(t.Context())
			if took := time.Since(began); took != slow {
				t.Errorf("MoveAll has returned after %v, want %v", took, slow)
			}
		})
	}
}

// Without an ownership lease nothing is fenced, and calls wait for the lease.
func TestNoMandateNoFence(t *testing.T) {
	twoGateways(t, 1, func(t *testing.T, s *stack, w *routing, a, _ *consumer.Consumer, at map[string]*gatewayHome) {
		s.write(0, plain("one")...)
		w.with(func() { at["a"].without = true })
		began := time.Now()
		go func() {
			testcheck.Elapse(3 * time.Second)
			w.with(func() { at["a"].without = false })
		}()
		s.want(a.Queue(spec(false)), "one")
		if took := time.Since(began); took < 3*time.Second {
			t.Errorf("served after %v, without a mandate", took)
		}
	})
}

// The read session is used only for commits. None is open before a commit, and serving does not need
// one.
func TestServedWithoutSession(t *testing.T) {
	twoGateways(t, 1, func(t *testing.T, s *stack, _ *routing, a, _ *consumer.Consumer, _ map[string]*gatewayHome) {
		s.write(0, plain("one", "two")...)
		q := a.Queue(spec(false))
		got := s.want(q, "one", "two")
		if reader := s.reader(t); reader != "" {
			t.Errorf("%q has a read session open with nothing to commit", reader)
		}
		s.delete(q, got["one"])
		testcheck.Elapse(2 * time.Second)
		if reader := s.reader(t); reader != "home/a" {
			t.Errorf("%q has a read session open to commit, want home/a", reader)
		}
		s.control.Fail("StreamRead", 3, unavailable)
		s.control.KillSessions(topic)
		s.delete(q, got["two"])
		testcheck.Elapse(10 * time.Second)
		if committed := s.committed(topic, shared, 0); committed != 2 {
			t.Errorf("committed %d after the read session ended, want 2", committed)
		}
	})
}

// The read session ends when nothing has been committed for a while, and the next commit opens one.
func TestIdleSessionEnds(t *testing.T) {
	twoGateways(t, 1, func(t *testing.T, s *stack, _ *routing, a, _ *consumer.Consumer, _ map[string]*gatewayHome) {
		q := a.Queue(spec(false))
		for n := range int64(2) {
			s.write(0, plain("one")...)
			s.delete(q, s.want(q, "one")["one"])
			testcheck.Elapse(40 * time.Second)
			if reader, committed := s.reader(t), s.committed(topic, shared, 0); reader != "" || committed != n+1 {
				t.Errorf("reader %q, committed %d; want none and %d", reader, committed, n+1)
			}
		}
	})
}

// A lost commit is retried in the next read session, whose partition sessions have the same IDs.
func TestLostCommitIsRetried(t *testing.T) {
	for _, fault := range []topicd.Fault{{Status: unavailable}, {Drop: true}} {
		twoGateways(t, 1, func(t *testing.T, s *stack, _ *routing, a, _ *consumer.Consumer, _ map[string]*gatewayHome) {
			var lost atomic.Bool
			defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); m.GetCommitOffsetRequest() != nil && !lost.Swap(true) {
					return fault
				}
				return topicd.Fault{}
			})()
			s.write(0, plain("one")...)
			q := a.Queue(spec(false))
			s.delete(q, s.want(q, "one")["one"])
			testcheck.Elapse(40 * time.Second)
			if committed := s.committed(topic, shared, 0); committed != 1 || !lost.Load() {
				t.Errorf("%+v: committed %d, want 1; one was lost: %v", fault, committed, lost.Load())
			}
		})
	}
}

// A queue that splits is served completely by its owner, and its children by the next owner too.
func TestSplitQueueMoves(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		twoGateways(t, 1, func(t *testing.T, s *stack, w *routing, a, b *consumer.Consumer, _ map[string]*gatewayHome) {
			s.dropTopic(topic)
			s.createSplitting(topic)
			s.write(0, grouped("g", "one", "two")...)
			q := a.Queue(spec(fifo))
			got := s.receive(q, time.Second)
			testcheck.Must(s.t, s.control.Split(topic, 0))
			s.write(1, grouped("h", "three")...)
			s.write(2, grouped("i", "four")...)
			testcheck.Elapse(time.Second)
			got = append(got, mapValues(s.want(q, missing(got, "one", "two", "three", "four")...))...)
			s.delete(q, got[0])
			w.move("b")
			next := b.Queue(spec(fifo))
			s.wantCounts(next, 0, 3, 0)
			s.delete(next, got[1:]...)
			s.wantNone(next, 2*time.Minute)
			testcheck.Elapse(20 * time.Second)
			for partition, want := range []int64{2, 1, 1} {
				if committed := s.committed(topic, shared, int64(partition)); committed != want {
					t.Errorf("fifo %v: committed %d of partition %d, want %d", fifo, committed, partition, want)
				}
			}
		})
	}
}

// missing returns the bodies in want that were not received.
func missing(got []consumer.Received, want ...string) []string {
	return slices.DeleteFunc(want, func(body string) bool { return slices.Contains(bodies(got), body) })
}

// reader returns the reader name of the read session that has partition 0.
func (s *stack) reader(t *testing.T) string {
	t.Helper()
	resp, err := s.conn.Topics().DescribeConsumer(t.Context(), &Ydb_Topic.DescribeConsumerRequest{Path: topic, Consumer: shared, IncludeStats: true})
	var result Ydb_Topic.DescribeConsumerResult
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
	return result.GetPartitions()[0].GetPartitionConsumerStats().GetReaderName()
}
