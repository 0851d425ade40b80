package consumer_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/partition"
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

// delayFirstMessage makes reads of the topic's offset 0 take a second. begun is closed at the first one.
func (f *succession) delayFirstMessage() (begun <-chan struct{}) {
	reading := make(chan struct{})
	signal := sync.OnceFunc(func() { close(reading) })
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		data := m.GetReadResponse().GetPartitionData()
		if p.Path != topic || len(data) == 0 || data[0].GetBatches()[0].GetMessageData()[0].GetOffset() != 0 {
			return topicd.Fault{}
		}
		signal()
		return topicd.Fault{Delay: time.Second}
	})
	return reading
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
				after(t, 3*time.Second)
				own := former.send("finds the partition", "m").Partition
				if firstAt == "former owner" {
					former.send("d", "before")
				}
				next := f.takeOver()
				after(t, time.Second)
				next.send("d", "before")
				next.purge()
				f.disturbFences(own, topicd.Fault{Delay: time.Second})
				f.routing.with(func() { former.home.frozen = "" })
				f.routing.move(former.home.name)
				after(t, 200*time.Millisecond) // The other partition is served again.
				written := former.sendAfter("d", "after", func() { after(t, 2*time.Second) })
				if written.Err != nil {
					wantRejected(t, written)
					after(t, 2*time.Second)
					former.send("d", "after")
				}
				former.drain("after")
			})
		})
	}
}

// A purge can turn a message into a late copy after it was read for its ID, and before that is in the window.
func TestPurgeDuringAReadOfIDsLeavesNoIDOfALateCopy(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		f.takeOver()
		g := f.takeOver()
		g.send("old", "old")
		g.purge()
		writeUnchecked := func(id string) (offset int64) {
			m := codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, DelaySeconds: -1, PrivateDeduplication: true}
			record, err := codec.EncodeChecked(&m, codec.Checked{Valid: true})
			testcheck.Must(t, err)
			result := g.pool.Write(t.Context(), partition.Topic{Path: topic, FIFO: true}, []partition.Message{{Group: "g", Record: record}})[0]
			testcheck.Must(t, result.Err)
			return result.Offset
		}
		f.fillReadahead(0)
		writeUnchecked("old") // It makes the read look up purged messages.
		original := writeUnchecked("x")
		f.fillReadahead(0)
		late := writeUnchecked("x")
		<-f.delayFirstMessage()
		testcheck.Must(t, g.q.PurgeTo(t.Context(), []consumer.Offsets{{End: original + 1}}))
		after(t, 10*time.Second)
		wantSame(t, g.send("x", "new X"), consumer.Written{Offset: late + 1})
	})
}

// The purge of a finished partition is journaled only by its children.
func TestPurgeClearsIDsThatAChildHasYetToInherit(t *testing.T) {
	for _, sender := range []string{"the same owner", "the next owner"} {
		t.Run("sent to "+sender, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				g := f.takeOver()
				g.send("d", "before")
				g.drain("before")
				f.routing.move("nobody")
				after(t, time.Second)
				testcheck.Must(t, f.control.Split(topic, 0))
				f.delayFirstMessage()
				g = f.takeOver()
				g.purge()
				if sender == "the next owner" {
					g = f.takeOver()
				}
				g.send("d", "after")
				after(t, 5*time.Second)
				g.drain("after")
			})
		})
	}
}

// A partition splits while a purge describes the topic. Its children inherit the IDs of a finished
// grandparent, which has no owner that could announce the purge.
func TestPurgeClearsIDsThatNewChildrenHaveInherited(t *testing.T) {
	for name, goOn := range goOnWith {
		for _, backlog := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, backlog: %v", name, backlog), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.write(0, hidden("done", "g"))
					q := s.perGroup()
					s.delete(q, s.want(q, "done")["done"])
					testcheck.Must(t, s.control.Split(topic, 0))
					after(t, 20*time.Second)
					s.restart()
					q = s.perGroup()
					s.wantNone(q, 2*time.Second)
					if backlog {
						s.write(1, grouped("h", "purged")...)
						s.want(q, "purged")
					}
					s.delayDescription(3 * time.Second)
					purged := make(chan error)
					go func() { purged <- q.Purge(t.Context()) }()
					after(t, time.Millisecond)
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
