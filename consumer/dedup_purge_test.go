package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// disturbFences applies a fault to the fence of each next epoch of a partition, until mend is called.
func (f *succession) disturbFences(id int64, fault topicd.Fault) (mend func()) {
	producer := journal.Key{Incarnation: f.spec.Incarnation, Partition: id}.Producer()
	return f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		if m.GetInitRequest().GetProducerId() != producer {
			return topicd.Fault{}
		}
		return fault
	})
}

// A gateway that has lost its epochs fills its window without a fence, and a successor can purge afterwards.
// The gateway then reopens its partitions one by one.
func TestReturningOwnerDoesNotAcknowledgeAPurgedID(t *testing.T) {
	for _, firstAt := range []string{"former owner", "successor", "former owner before the split"} {
		t.Run("first sent at the "+firstAt, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				former := f.takeOver()
				if firstAt == "former owner before the split" {
					former.send("d", "before")
					former.drain("before")
				}
				testcheck.Must(t, f.control.Split(topic, 0))
				testcheck.Elapse(3 * time.Second)
				own := former.send("finds the partition", "m").Partition
				if firstAt == "former owner" {
					former.send("d", "before")
				}
				next := f.takeOver()
				testcheck.Elapse(time.Second)
				next.send("d", "before")
				next.purge()
				f.disturbFences(own, topicd.Fault{Delay: time.Second})
				f.routing.with(func() { former.home.frozen = "" })
				f.routing.move(former.home.name)
				testcheck.Elapse(200 * time.Millisecond) // The other partition is served again.
				written := former.sendAfter("d", "after", func() { testcheck.Elapse(2 * time.Second) })
				if written.Err != nil {
					wantRejected(t, written)
					testcheck.Elapse(2 * time.Second)
					former.send("d", "after")
				}
				former.drain("after")
			})
		})
	}
}

func TestPurgeClearsIDsThatAChildHasYetToInherit(t *testing.T) {
	for _, sender := range []string{"the same owner", "the next owner"} {
		t.Run("sent to "+sender, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				g := f.takeOver()
				g.send("d", "before")
				g.drain("before")
				f.routing.move("nobody")
				testcheck.Elapse(time.Second)
				testcheck.Must(t, f.control.Split(topic, 0))
				f.delayReads(time.Second)
				g = f.takeOver()
				g.purge()
				if sender == "the next owner" {
					g = f.takeOver()
				}
				g.send("d", "after")
				testcheck.Elapse(5 * time.Second)
				g.drain("after")
			})
		})
	}
}

// A partition splits while a purge describes the topic. Its children inherit the IDs of a finished grandparent.
func TestPurgeClearsIDsThatNewChildrenHaveInherited(t *testing.T) {
	for name, goOn := range goOnWith {
		for _, backlog := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, backlog: %v", name, backlog), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.write(0, hidden("done", "g"))
					q := s.perGroup()
					s.delete(q, s.want(q, "done")["done"])
					testcheck.Must(t, s.control.Split(topic, 0))
					testcheck.Elapse(20 * time.Second)
					s.restart()
					q = s.perGroup()
					s.wantNone(q, 2*time.Second)
					if backlog {
						s.write(1, grouped("h", "purged")...)
						s.want(q, "purged")
					}
					s.delayDescription(3 * time.Second)
					purged := make(chan error)
					go func() { purged <- q.PurgeTo(t.Context(), nil) }()
					testcheck.Elapse(time.Millisecond)
					testcheck.Must(t, s.control.Split(topic, 1))
					testcheck.Must(t, <-purged)
					goOn(s)
					q = s.perGroup()
					s.write(3, hidden("new", "g"))
					s.want(q, "new")
				})
			})
		}
	}
}

// A former owner knows of no purge. It may store the message, but must not take it for a duplicate.
func TestFormerOwnerLosesNoSendOfAPurgedID(t *testing.T) {
	for _, firstAt := range []string{"former owner", "successor"} {
		t.Run("first sent at the "+firstAt, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				former := f.takeOver()
				if firstAt == "former owner" {
					former.send("d", "before")
				}
				next := f.takeOver()
				next.send("d", "before")
				next.purge()
				if written := former.sendAfter("d", "after", func() {}); written.Err != nil {
					wantRejected(t, written)
					next.send("d", "after")
				}
				next.drain("after")
			})
		})
	}
}

// The successor does not fence a finished partition, so the former owner can still append to its journal.
func TestFormerOwnerOfAFinishedPartitionLearnsOfAPurge(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "before")
		former.drain("before")
		testcheck.Elapse(5 * time.Second)
		f.control.Silence("StreamRead", topic) // The former owner does not notice the split.
		testcheck.Must(t, f.control.Split(topic, 0))
		next := f.takeOver()
		next.purge()
		former.send("d", "after")
		next.drain("after")
	})
}

// The copy cannot be told from a former owner's new send, so it is delivered. It holds no ID.
func TestLateCopyIsKeptAfterAPurge(t *testing.T) {
	for _, then := range []string{"nothing", "a takeover"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(_ *testing.T, f *succession) {
				release := f.takeOver().hold("x", "late X")
				next := f.takeOver()
				next.send("x", "X")
				next.drain("X")
				next.purge()
				release()
				if then == "a takeover" {
					next = f.takeOver()
				}
				next.send("x", "new X")
				next.drain("late X", "new X")
			})
		})
	}
}

// The send overlaps with the purge, and may be removed. A later one may not be taken for its duplicate.
func TestSendDuringAPurgeHoldsNoID(t *testing.T) {
	inEachFailover(t, func(t *testing.T, f *succession) {
		g := f.takeOver()
		purged := g.purgeSlowly(t)
		g.send("d", "during")
		testcheck.Must(t, <-purged)
		g.send("d", "after")
		g.drain("during", "after")
	})
}

func TestDroppedJournalBringsBackNoPurgedID(t *testing.T) {
	for _, reused := range []string{"before", "after"} {
		t.Run("the ID is reused "+reused+" the drop", func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				g := f.takeOver()
				g.send("d", "purged")
				g.purge()
				testcheck.Elapse(5 * time.Second)
				if reused == "before" {
					g.send("d", "new")
				}
				g = f.dropJournal(t)
				g.send("d", "new")
				g.drain("new")
			})
		})
	}
}
