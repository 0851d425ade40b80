package consumer_test

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// parentIDs is how many IDs finishParent leaves in partition 0.
const parentIDs = 100

// raiseMinimum raises the minimum number of partitions of a topic.
func (s *stack) raiseMinimum(path string, n int64) {
	s.t.Helper()
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &n},
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

// finishParent passes messages with the IDs 0, 1, ... through partition 0, and returns their gateway.
func (f *succession) finishParent(t *testing.T) *fifoGateway {
	t.Helper()
	var messages []message
	for i := range parentIDs {
		messages = append(messages, message{body: "old", group: "g", deduplication: strconv.Itoa(i)})
	}
	f.write(0, messages...)

	g := f.takeOver()
	for n := 0; n < parentIDs; {
		got := f.receive(g.q, time.Minute)
		f.delete(g.q, got...)
		n += len(got)
	}
	testcheck.Elapse(2 * time.Second) // committed
	return g
}

// handOver stops the last gateway gracefully, and opens the queue on a new one.
func (f *succession) handOver() *fifoGateway {
	f.t.Helper()
	f.closeConsumer(f.gateways[len(f.gateways)-1].c)
	return f.takeOver()
}

// countJournalReads counts the read sessions of the journal from now on.
func (s *stack) countJournalReads() *atomic.Int64 {
	var sessions atomic.Int64
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		if m.GetInitRequest() != nil && p.Path == journalPath() {
			sessions.Add(1)
		}
		return topicd.Fault{}
	})
	return &sessions
}

// copiedIDs counts the IDs of ancestors in the last snapshot of a partition.
func (s *stack) copiedIDs(partition int64) (n int) {
	s.t.Helper()
	records, _, err := journal.Inspect(s.t.Context(), s.conn.Topics(), journalPath(), 0, journal.Key{Incarnation: 7, Partition: partition})
	testcheck.Must(s.t, err)

	m := lease.New(lease.Config{FIFO: true, DeduplicationWindow: (5 * time.Minute).Milliseconds()})
	testcheck.Must(s.t, m.Restore(records.Snapshot))
	m.EachAncestorID(func(lease.Hash, int64, int64, int64) { n++ })
	return n
}

// trimsJournal appends enough records for several snapshots, and reports whether all earlier records are trimmed.
func (g *fifoGateway) trimsJournal(t *testing.T, leased consumer.Received) bool {
	t.Helper()
	defer g.s.orderTrims()()

	end, err := ydb.SourceOf(g.s.conn.Topics(), journalPath(), 0).End(t.Context())
	testcheck.Must(t, err)

	for i := range 2000 {
		g.s.hide(g.q, leased, time.Hour+time.Duration(i)*time.Second)
	}
	testcheck.Elapse(time.Second)
	return g.s.committed(journalPath(), "journal", 0) >= end
}

func copyOf(id int) message {
	return message{body: "copy", group: "g", deduplication: strconv.Itoa(id), private: true}
}

// The minimum goes from 1 to 8. The partitions 1 to 6 stay empty, and 7 to 14 are active.
func TestChildrenShareTheIDsOfTheirAncestors(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.finishParent(t)
		reads := f.countJournalReads()
		check := func(next string, maxReads int64) {
			t.Helper()
			for child := int64(7); child <= 14; child++ {
				f.write(child, copyOf(int(child)), message{body: next, group: fmt.Sprint("g", child)})
			}
			g.drain(slices.Repeat([]string{next}, 8)...)
			wantSame(t, g.send("5", "retry"), consumer.Written{Partition: 0, Offset: 5})

			if got := reads.Load(); got > maxReads {
				t.Errorf("%s: the journal had %d read sessions, want at most %d", next, got, maxReads)
			}
			if n := f.copiedIDs(7); n != 0 {
				t.Errorf("%s: a child has journaled %d IDs of its ancestors", next, n)
			}
			reads.Store(0)
		}

		f.raiseMinimum(topic, 8)
		check("after the split", 0)

		g = f.handOver()
		check("after a restart", 2*(8+1)) // The opening of a child takes up to two, and so does the read of all ancestors.
	})
}

func TestSharedIDsAreTrimmedOnlyOnceExpired(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.finishParent(t)
		f.raiseMinimum(topic, 4)
		f.write(4, message{body: "busy", group: "h"})
		busy := f.want(g.q, "busy")["busy"]
		if !g.trimsJournal(t, busy) {
			t.Error("the journal is not trimmed although the parent is served")
		}

		g = f.handOver()
		if g.trimsJournal(t, busy) {
			t.Error("the records of the finished parent are trimmed")
		}

		g = f.handOver()
		f.write(3, copyOf(1), message{body: "next", group: "g"})
		g.drain("next")

		g.keepInUse(t, 7*time.Minute)
		if !g.trimsJournal(t, busy) {
			t.Error("the journal is not trimmed although the IDs have expired")
		}
	})
}

// A known cost: a busy queue is reloaded before workers have received the first five minutes after a split. Each child
// can then keep its own copy of the earlier IDs, which takes about 9 MiB at the default message rate, and can delay
// receives and the next restart.
func TestBusyChildrenCopyTheIDsOfAnUnservedAncestor(t *testing.T) {
	testsize.Long(t)
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.finishParent(t)
		f.raiseMinimum(topic, 4)
		f.write(4, message{body: "busy", group: "h"})
		busy := f.want(g.q, "busy")["busy"]

		g = f.handOver()
		for range 7 { // These append more than 1 MiB.
			g.trimsJournal(t, busy)
		}
		if !g.trimsJournal(t, busy) {
			t.Error("the journal is not trimmed although it is far larger than the IDs")
		}

		g = f.handOver()
		f.write(3, copyOf(1), message{body: "next", group: "g"})
		g.drain("next")
	})
}

// The children of partition 1 wait for its backlog. They need neither the finished partition 0 nor the empty ones between.
func TestWaitingChildrenLetTheJournalBeTrimmed(t *testing.T) {
	testsize.Long(t)
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.finishParent(t)
		testcheck.Must(t, f.control.Split(topic, 0))
		f.write(2, message{body: "busy", group: "h"})
		busy := f.want(g.q, "busy")["busy"]
		f.hide(g.q, busy, time.Hour)
		g.keepInUse(t, 7*time.Minute)

		f.fillReadahead(1)
		f.write(1, message{body: "last", group: "g", deduplication: "1"})
		f.raiseMinimum(topic, 8)
		f.write(7, copyOf(1), message{body: "next", group: "g"})

		if !f.handOver().trimsJournal(t, busy) {
			t.Error("the journal is not trimmed")
		}
		f.handOver().drainBehindBacklog("last", "next")
	})
}

// A copy waits behind a backlog in a grandchild, long after the IDs of the ancestors have left the window.
func TestSharedIDsOutlastABacklog(t *testing.T) {
	testsize.Long(t)
	for name, wantCopied := range map[string]int{"served": 0, "unserved": parentIDs} {
		t.Run("the ancestors are "+name, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
				g := f.finishParent(t)
				testcheck.Must(t, f.control.Split(topic, 0))
				f.write(2, message{body: "busy", group: "h"})
				busy := f.want(g.q, "busy")["busy"]
				f.hide(g.q, busy, time.Hour)

				testcheck.Must(t, f.control.Split(topic, 1))
				testcheck.Elapse(2 * time.Second)
				f.fillReadahead(3)
				f.write(3, copyOf(1), message{body: "next", group: "g"})
				if name == "unserved" {
					g = f.handOver()
				}

				g.keepInUse(t, 12*time.Minute)
				if n := f.copiedIDs(3); n != wantCopied {
					t.Errorf("the child with a backlog has copied %d IDs, want %d", n, wantCopied)
				}
				if n := f.copiedIDs(4); n != 0 {
					t.Errorf("the child without a backlog has copied %d IDs", n)
				}
				if !g.trimsJournal(t, busy) {
					t.Error("the journal is not trimmed")
				}

				f.handOver().drainBehindBacklog("next")
			})
		})
	}
}

// Partition 0 splits into 2 and 3, which the next gateway cannot open. It serves only partition 1.
func TestUnservedChildrenDropRetriesOfTheirParent(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		g := f.finishParent(t)
		testcheck.Must(t, f.control.Split(topic, 0))
		f.write(2, message{body: "next", group: "g"})
		g.drain("next")
		f.closeConsumer(g.c)

		mendFirst := f.failFences(2)
		mendSecond := f.failFences(3)
		g = f.beginTakeOver()
		f.sendTo(g.q, 2, message{body: "retry", group: "g", deduplication: "7"}, message{body: "last", group: "g", deduplication: "new"})

		mendFirst()
		mendSecond()
		testcheck.Elapse(10 * time.Second)
		g.drain("last")
	})
}
