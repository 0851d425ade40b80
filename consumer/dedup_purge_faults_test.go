package consumer_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// failFences keeps the next epochs of a partition from opening, until mend is called.
func (f *succession) failFences(id int64) (mend func()) {
	return f.disturbFences(id, topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST})
}

func wantFailedPurge(t testing.TB, purged error) {
	t.Helper()
	if !errors.Is(purged, consumer.ErrUnavailable) {
		t.Fatalf("the purge returned %v, want ErrUnavailable", purged)
	}
}

// finishRoot delivers a message with the ID "d" from partition 0, and splits that partition. It returns the
// next owner, for which partition 0 is finished, and the child that takes the message's group.
func (f *succession) finishRoot(t *testing.T) (next *fifoGateway, own int64) {
	t.Helper()
	g := f.takeOver()
	g.send("d", "before")
	g.drain("before")
	testcheck.Must(t, f.control.Split(topic, 0))
	testcheck.Elapse(20 * time.Second)
	own, _ = g.s.currentMap().ForGroup("g")
	return f.takeOver(), own
}

// delayDescription holds back the response to the next description of the consumer, which is then outdated.
func (s *stack) delayDescription(delay time.Duration) {
	synctest.Wait() // A description that is under way must not take the delay.

	var used atomic.Bool
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method != "DescribeConsumer" || p.Direction != topicd.FromServer || used.Swap(true) {
			return topicd.Fault{}
		}
		return topicd.Fault{Delay: delay}
	})
}

// purgeSlowly begins a purge whose description takes three seconds, and returns its result.
func (g *fifoGateway) purgeSlowly(t *testing.T) <-chan error {
	t.Helper()
	g.s.delayDescription(3 * time.Second)
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		result <- g.q.PurgeTo(ctx, nil)
	}()
	testcheck.Elapse(time.Millisecond)
	return result
}

// wantNewUnlessFailed expects a send with the ID "d" to be delivered after a purge. A purge that has failed is
// repeated first.
func (g *fifoGateway) wantNewUnlessFailed(purged error) {
	g.s.t.Helper()
	if purged != nil {
		wantFailedPurge(g.s.t, purged)
		g.purge()
	}
	g.send("d", "after")
	g.drain("after")
}

func TestPurgeNeedsAnEmptiedPartitionThatIsNotServed(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		g := f.takeOver()
		own := g.send("d", "before").Partition
		g.drain("before")
		testcheck.Elapse(5 * time.Second)
		mend := f.failFences(own)
		g = f.takeOver()
		purged := g.q.PurgeTo(t.Context(), nil)
		mend()
		testcheck.Elapse(time.Minute)
		g.wantNewUnlessFailed(purged)
	})
}

// The purge raises the generation, and then fails to reach one child of a finished partition.
func TestSendFollowsAFailedPurge(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		purged := g.purgeSlowly(t)
		f.fence(own)
		mend := f.failFences(own)
		wantFailedPurge(t, <-purged)
		mend()
		g = f.takeOver()
		wantSame(t, g.send("d", "after"), consumer.Written{Partition: own})
		g.drain("after")
	})
}

// The successor does not fence a finished partition, so the former owner's purge of it succeeds.
func TestPurgeAtAFormerOwnerMissesNoChildOfTheSuccessor(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "before")
		former.drain("before")
		testcheck.Elapse(5 * time.Second)
		purged := former.purgeSlowly(t)
		f.delayDescription(10 * time.Second) // The former owner learns of the split late.
		testcheck.Must(t, f.control.Split(topic, 0))
		testcheck.Elapse(100 * time.Millisecond)
		next := f.takeOver()
		next.wantNewUnlessFailed(<-purged)
	})
}

func TestPurgeReachesTheChildrenOfAnEmptyPartition(t *testing.T) {
	for _, sender := range []string{"the same owner", "the next owner"} {
		t.Run("sent to "+sender, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				g, own := f.finishRoot(t)
				purged := g.purgeSlowly(t)
				stop := f.delayReads(5 * time.Second) // The children are still inheriting when the purge is applied.
				testcheck.Must(t, f.control.Split(topic, own))
				result := <-purged
				stop()
				testcheck.Elapse(10 * time.Second)
				if sender == "the next owner" {
					g = f.takeOver()
				}
				g.wantNewUnlessFailed(result)
			})
		})
	}
}

// YDB 24.4 lets a partition finish before its parent.
func TestPurgeReachesAFinishedPartitionBelowAnUnfinishedOne(t *testing.T) {
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			splittingAs(t, topicd.Profile244, func(t *testing.T, s *stack) {
				s.write(0, grouped("h", "in flight")...)
				q := s.perGroup()
				s.want(q, "in flight")
				testcheck.Must(t, s.control.Split(topic, 0))
				s.write(1, hidden("done", "g"))
				s.delete(q, s.want(q, "done")["done"])
				s.closeConsumer(s.c)
				s.commit(t, 1, 1)
				testcheck.Must(t, s.control.Split(topic, 1))
				s.c = s.another("next")
				stop := s.delayReads(time.Second)
				q = s.perGroup()
				testcheck.Must(t, q.PurgeTo(t.Context(), nil))
				stop()
				goOn(s)
				q = s.perGroup()
				s.write(3, hidden("new", "g"))
				s.want(q, "new")
			})
		})
	}
}

// disturbAppends applies a fault to the appends of a partition's next epochs, or to their acknowledgements.
func (f *succession) disturbAppends(id int64, fault func(acknowledgement bool) topicd.Fault) {
	producer := journal.Key{Incarnation: f.spec.Incarnation, Partition: id}.Producer()
	var streams sync.Map
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
		if request.GetInitRequest().GetProducerId() == producer {
			streams.Store(p.Stream, true)
		}
		_, ours := streams.Load(p.Stream)
		if !ours || request.GetWriteRequest() == nil && response.GetWriteResponse() == nil {
			return topicd.Fault{}
		}
		return fault(response != nil)
	})
}

// delayAppends delays the appends of a partition's next epochs, from the call of begin on.
func (f *succession) delayAppends(id int64, delay time.Duration) (begin func()) {
	var begun atomic.Bool
	f.disturbAppends(id, func(acknowledgement bool) topicd.Fault {
		if acknowledgement || !begun.Load() {
			return topicd.Fault{}
		}
		return topicd.Fault{Delay: delay}
	})
	return func() { begun.Store(true) }
}

func TestOldPurgeBlocksNoSendToAChildThatIsNotServed(t *testing.T) {
	testsize.Slow(t)
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.purge()
		testcheck.Elapse(time.Hour)
		f.failFences(own)
		wantSame(t, f.takeOver().send("d", "after"), consumer.Written{Partition: own})
	})
}

// ErrMoved would say that the purge has had no effect.
func TestPurgeDuringAHandOffDoesNotReturnErrMoved(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		stall := f.delayAppends(0, 50*time.Millisecond)
		g := f.takeOver()
		g.send("d", "before")
		testcheck.Elapse(3 * time.Second)
		stall()
		purged := make(chan error, 1)
		go func() { purged <- g.q.PurgeTo(t.Context(), nil) }()
		testcheck.Elapse(10 * time.Millisecond)
		f.routing.move("nobody")
		if err := <-purged; errors.Is(err, consumer.ErrMoved) {
			t.Errorf("the purge returned %v", err)
		}
		f.takeOver().drain()
	})
}

func TestPurgeReachesTheChildrenOfAFinishedPartitionThatNeverInherited(t *testing.T) {
	inFailover(t, topicd.Profile244, "queue", func(t *testing.T, f *succession) {
		f.write(0, grouped("h", "waits")...)
		testcheck.Must(t, f.control.Split(topic, 0))
		f.write(1, hidden("done", "g"))
		f.commit(t, 1, 1)
		testcheck.Must(t, f.control.Split(topic, 1))
		stop := f.delayReads(4 * time.Second)
		g := f.takeOver()
		testcheck.Elapse(time.Second)
		g.purge()
		f.routing.move("nobody")
		testcheck.Elapse(10 * time.Second)
		stop()
		g = f.takeOver()
		testcheck.Elapse(10 * time.Second)
		wantSame(t, g.sendTo(2, "d", "after"), consumer.Written{Partition: 2})
		g.drain("after")
	})
}

func TestOldPurgeMakesNoSendWaitForADescription(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		g.purge()
		g = f.takeOver()
		testcheck.Elapse(time.Second)
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method != "DescribeConsumer" {
				return topicd.Fault{}
			}
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		})
		wantSame(t, g.send("d", "after"), consumer.Written{Offset: 1})
	})
}

func TestChildThatIsNotServedBlocksNoSendToItsSibling(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.purge()
		f.failFences(3 - own)
		g = f.takeOver()
		wantSame(t, g.send("d", "after"), consumer.Written{Partition: own})
		g.drain("after")
	})
}

// Another gateway may be serving that partition with the old generation.
func TestPurgeRemovesNothingWhileAnActivePartitionIsNotServed(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		testcheck.Must(t, f.control.Split(topic, 0))
		testcheck.Elapse(20 * time.Second)
		purged := g.purgeSlowly(t)
		f.fence(1)
		mend := f.failFences(1)
		wantFailedPurge(t, <-purged)
		mend()
		f.takeOver().drain("before")
	})
}

func TestPurgeClearsTheIDsOfACorruptJournal(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.send("x", "old")
		g.drain("old")
		testcheck.Elapse(10 * time.Second)
		f.routing.move("nobody")
		testcheck.Elapse(time.Second)
		f.forgeFor(own, []byte("garbage"))
		f.takeOver().purge()
		g = f.dropJournal(t)
		g.send("x", "new X")
		g.send("d", "new D")
		g.drain("new X", "new D")
	})
}

// The second description of a purge follows the new generation.
func TestPurgeEndsWithAHandOff(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		testcheck.Elapse(3 * time.Second)
		purged := g.purgeSlowly(t)
		f.routing.move("nobody")
		wantFailedPurge(t, <-purged)
		f.takeOver().drain("before")
	})
}

// What needs the generation fails while it cannot be read, and a new ID does not need it.
func TestGenerationsThatCannotBeReached(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		first := g.send("d", "first")
		g.view.setCut(true)
		g.send("e", "new")
		wantRejected(t, g.sendAfter("d", "duplicate", func() {}))
		wantFailedPurge(t, g.q.PurgeTo(t.Context(), nil))
		g.view.setCut(false)
		wantSame(t, g.send("d", "duplicate"), first)
		g.drain("first", "new")
	})
}
