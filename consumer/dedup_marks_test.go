package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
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
	after(t, 20*time.Second)
	layout, err := g.pool.MapWith(t.Context(), topic, 2)
	testcheck.Must(t, err)
	own, _ = layout.ForGroup("g")
	return f.takeOver(), own
}

// delayDescription holds back the response to the next description of the consumer, which is then outdated.
func (s *stack) delayDescription(delay time.Duration) {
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
		result <- g.q.Purge(ctx)
	}()
	after(t, time.Millisecond)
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
		after(t, 5*time.Second)
		mend := f.failFences(own)
		g = f.takeOver()
		purged := g.q.Purge(t.Context())
		mend()
		after(t, time.Minute)
		g.wantNewUnlessFailed(purged)
	})
}

// A purge that fails may have reached one child of a finished partition, but not the other.
func TestSendFollowsAPurgeThatOnlyASiblingHasJournaled(t *testing.T) {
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
		after(t, 5*time.Second)
		purged := former.purgeSlowly(t)
		f.delayDescription(10 * time.Second) // The former owner learns of the split late.
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 100*time.Millisecond)
		next := f.takeOver()
		next.wantNewUnlessFailed(<-purged)
	})
}

// An empty partition has no purge mark of its own from which its children could learn of the purge.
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
				after(t, 10*time.Second)
				if sender == "the next owner" {
					g = f.takeOver()
				}
				g.wantNewUnlessFailed(result)
			})
		})
	}
}

// Only the children of partition 1 can journal its purge, although partition 0 still has an owner. YDB 24.4
// lets a partition finish before its parent.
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
				testcheck.Must(t, q.Purge(t.Context()))
				stop()
				goOn(s)
				q = s.perGroup()
				s.write(3, hidden("new", "g"))
				s.want(q, "new")
			})
		})
	}
}

// delayInheritances makes the second read of each of these empty partitions take three seconds. The first one
// fills the window, and the second is the last step before the partition inherits.
func (f *succession) delayInheritances(children ...int64) {
	reads := make(map[int64]*atomic.Int32)
	for _, id := range children {
		reads[id] = new(atomic.Int32)
	}
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		for _, settings := range m.GetInitRequest().GetTopicsReadSettings() {
			ids := settings.GetPartitionIds()
			if p.Path == topic && len(ids) == 1 && reads[ids[0]] != nil && reads[ids[0]].Add(1) == 2 {
				return topicd.Fault{Delay: 3 * time.Second}
			}
		}
		return topicd.Fault{}
	})
}

// The purge is known only to the journals of finished, empty partitions, which their children read.
func TestDuplicateSendWaitsForChildrenThatInheritAPurge(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, _ := f.finishRoot(t)
		g.purge()
		f.routing.move("nobody")
		after(t, time.Second)
		testcheck.Must(t, f.control.Split(topic, 1))
		testcheck.Must(t, f.control.Split(topic, 2))
		f.delayInheritances(3, 4, 5, 6)
		g = f.takeOver()
		if written := g.sendAfter("d", "after", func() {}); written.Err != nil {
			wantRejected(t, written)
			g.send("d", "after")
		}
		after(t, 10*time.Second)
		g.drain("after")
	})
}

func TestChildThatIsNotServedBlocksNoSendToItsSibling(t *testing.T) {
	for _, purge := range []string{"succeeded", "failed"} {
		t.Run("the purge has "+purge, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				g, own := f.finishRoot(t)
				if purge == "succeeded" {
					g.purge()
				}
				sibling := 3 - own
				f.failFences(sibling)
				g = f.takeOver()
				if purge == "failed" {
					wantFailedPurge(t, g.q.Purge(t.Context()))
				}
				wantSame(t, g.send("d", "after"), consumer.Written{Partition: own})
				g.drain("after")
			})
		})
	}
}

// The purge removes the parent's last message, and the parent finishes before a child has journaled the mark.
func TestSendFollowsAPurgeThatOnlyAFinishedParentHasJournaled(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 20*time.Second)
		purged := g.purgeSlowly(t)
		f.fence(1)
		f.fence(2)
		mendFirst := f.failFences(1)
		mendSecond := f.failFences(2)
		wantFailedPurge(t, <-purged)
		after(t, 5*time.Second)
		f.routing.move("nobody")
		after(t, 10*time.Second)
		mendFirst()
		mendSecond()
		g = f.takeOver()
		g.drain()
		g.send("d", "after")
		g.drain("after")
	})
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

func TestChildWithASlowJournalDelaysNoSendToItsSibling(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.purge()
		sibling := 3 - own
		f.write(sibling, grouped("h", "m")...)
		stall := f.delayAppends(sibling, 4*time.Second)
		g = f.takeOver()
		after(t, 3*time.Second)
		stall()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, _ = g.q.Receive(ctx, consumer.ReceiveRequest{Max: 1, Visibility: time.Minute}) // It leaves an append in flight.
		began := time.Now()
		g.send("new", "m")
		if took := time.Since(began); took > time.Second {
			t.Errorf("the send took %v", took)
		}
		after(t, time.Minute)
	})
}

func TestOldPurgeBlocksNoSendToAChildThatIsNotServed(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.purge()
		after(t, time.Hour)
		f.failFences(own)
		wantSame(t, f.takeOver().send("d", "after"), consumer.Written{Partition: own})
	})
}

// The next owner would read the partition's IDs from its log again.
func TestPurgeFailsUntilTheIDsOfACorruptJournalHaveExpired(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g, own := f.finishRoot(t)
		g.send("x", "old")
		g.drain("old")
		after(t, 10*time.Second)
		f.routing.move("nobody")
		after(t, time.Second)
		f.forgeFor(own, []byte("garbage"))
		g = f.takeOver()
		wantFailedPurge(t, g.q.Purge(t.Context()))
		after(t, 5*time.Minute)
		g.purge()
	})
}

// ErrMoved would say that the purge has had no effect.
func TestPurgeDuringAHandOffDoesNotReturnErrMoved(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		stall := f.delayAppends(0, 50*time.Millisecond)
		g := f.takeOver()
		g.send("d", "before")
		after(t, 3*time.Second)
		stall()
		purged := make(chan error, 1)
		go func() { purged <- g.q.Purge(t.Context()) }()
		after(t, 10*time.Millisecond)
		f.routing.move("nobody")
		if err := <-purged; errors.Is(err, consumer.ErrMoved) {
			t.Errorf("the purge returned %v", err)
		}
		f.takeOver().drain()
	})
}

// A former owner purges a partition whose children it cannot describe. They inherit at the successor, without the
// mark, and the former owner then gets the queue back.
func TestReturningOwnerPassesItsPurgeToChildrenThatHaveInherited(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "before")
		former.drain("before")
		after(t, 5*time.Second)
		purged := former.purgeSlowly(t)
		var hidden atomic.Bool
		var descriptions atomic.Int32
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			switch {
			case p.Method != "DescribeConsumer" || p.Direction != topicd.FromServer:
			case descriptions.Add(1) == 1: // The former owner looks for the children.
				return topicd.Fault{Delay: 8 * time.Second, Status: Ydb.StatusIds_UNAVAILABLE}
			case hidden.Load():
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 100*time.Millisecond)
		f.takeOver()
		after(t, time.Second)
		hidden.Store(true)
		after(t, 3*time.Second)
		wantFailedPurge(t, <-purged)
		wantRejected(t, former.sendAfter("d", "the successor would drop it", func() {}))
		f.routing.with(func() { former.home.frozen = "" })
		f.routing.move(former.home.name)
		hidden.Store(false)
		after(t, 40*time.Second)
		former.send("d", "after")
		former.drain("after")
	})
}

// The owner of partition 0 cannot journal the mark of partition 1, whose children still wait for their inheritance.
func TestPurgeWaitsForTheChildrenOfAFinishedPartitionThatNeverInherited(t *testing.T) {
	inFailover(t, topicd.Profile244, "queue", func(t *testing.T, f *succession) {
		f.write(0, grouped("h", "waits")...)
		testcheck.Must(t, f.control.Split(topic, 0))
		f.write(1, hidden("done", "g"))
		f.commit(t, 1, 1)
		testcheck.Must(t, f.control.Split(topic, 1))
		stop := f.delayReads(4 * time.Second)
		g := f.takeOver()
		after(t, time.Second)
		g.purge()
		f.routing.move("nobody")
		after(t, 10*time.Second)
		stop()
		g = f.takeOver()
		after(t, 10*time.Second)
		wantSame(t, g.sendTo(2, "d", "after"), consumer.Written{Partition: 2})
		g.drain("after")
	})
}

// No journal could record the mark of the finished partition, so the next owner would apply its IDs again.
func TestPurgeFailsUntilTheIDsAboveACorruptJournalHaveExpired(t *testing.T) {
	for _, corrupt := range []string{"parent", "children"} {
		for _, shards := range []int{1, 2} {
			t.Run(fmt.Sprintf("corrupt %s, %d shards", corrupt, shards), func(t *testing.T) {
				inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
					f.recreateWithTwoPartitions()
					f.spec.Shards = shards
					g := f.takeOver()
					testcheck.Must(t, g.sendTo(0, "d", "before").Err)
					g.drain("before")
					after(t, 10*time.Second)
					f.routing.move("nobody")
					after(t, time.Second)
					testcheck.Must(t, f.control.Split(topic, 0))
					if corrupt == "parent" {
						f.forgeFor(0, []byte("garbage"))
					} else {
						f.forgeFor(2, []byte("garbage"))
						f.forgeFor(3, []byte("garbage"))
					}
					q := f.beginTakeOver().q
					after(t, 5*time.Second)
					wantFailedPurge(t, q.Purge(t.Context()))
					after(t, 5*time.Minute)
					testcheck.Must(t, q.Purge(t.Context()))
				})
			})
		}
	}
}

// The description that the second purge waits for never begins.
func TestPurgeEndsWithAHandOff(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		after(t, 3*time.Second)
		var descriptions atomic.Int32
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeConsumer" && p.Direction == topicd.FromServer && descriptions.Add(1) == 2 {
				return topicd.Fault{Delay: 2 * time.Second} // The first purge looks for children.
			}
			return topicd.Fault{}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		purged := make(chan error, 2)
		for range 2 {
			go func() { purged <- g.q.Purge(ctx) }()
			after(t, 100*time.Millisecond)
		}
		f.routing.move("nobody")
		after(t, 5*time.Second)
		if len(purged) != 2 {
			t.Fatalf("%d of 2 purges have returned", len(purged))
		}
		wantFailedPurge(t, <-purged)
		wantFailedPurge(t, <-purged)
	})
}

// The former owner learns of its own purge from the journal, while it cannot describe the successor's children.
func TestSendNeedsADescriptionAfterAMarkFromTheJournal(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		var losing, outage atomic.Bool
		f.disturbAppends(0, func(acknowledgement bool) topicd.Fault {
			if acknowledgement && losing.Swap(false) {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		f.write(0, hidden("before", "g"))
		former := f.takeOver()
		former.drain("before")
		after(t, 5*time.Second)
		purged := former.purgeSlowly(t)
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			trims := p.Method == "CommitOffset" && p.Path != topic
			describes := p.Method == "DescribeConsumer" && p.Path == topic && p.Direction == topicd.FromServer
			if trims || describes && outage.Load() {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		outage.Store(true)
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 2*time.Second)
		outage.Store(false)
		next := f.takeOver()
		after(t, 100*time.Millisecond)
		outage.Store(true)
		losing.Store(true)
		after(t, 2*time.Second)
		wantFailedPurge(t, <-purged)
		f.routing.with(func() {
			former.home.frozen = ""
			next.home.frozen = next.home.name
		})
		f.routing.move(former.home.name)
		after(t, 2*time.Second)
		wantRejected(t, former.sendAfter("d", "the successor would drop it", func() {}))
	})
}

func TestOldPurgeMakesNoSendWaitForADescription(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "before")
		g.purge()
		g = f.takeOver()
		after(t, time.Second)
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method != "DescribeConsumer" {
				return topicd.Fault{}
			}
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		})
		wantSame(t, g.send("d", "after"), consumer.Written{Offset: 1})
	})
}
