package consumer_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// long is a backlog that a partition loads only in part, and short is one that it loads fully.
const (
	short = 100
	long  = 10_000
)

// writeBacklog writes 1 KB messages in a hundred groups to partition 0.
func (s *stack) writeBacklog(count int) {
	s.t.Helper()
	for from := 0; from < count; from += 1000 {
		var list []message
		for i := from; i < min(from+1000, count); i++ {
			list = append(list, message{body: fmt.Sprint("p", i, strings.Repeat(".", 1000)), group: fmt.Sprint("g", i%100)})
		}
		s.write(0, list...)
	}
}

// receiveMany receives count messages with a visibility timeout of an hour.
func (s *stack) receiveMany(q *consumer.Queue, count int) (list []consumer.Received) {
	s.t.Helper()
	for len(list) < count {
		got, err := q.Receive(s.t.Context(), consumer.ReceiveRequest{Max: count - len(list), Visibility: time.Hour, Wait: time.Second})
		testcheck.Must(s.t, err)
		if len(got) == 0 {
			s.t.Fatalf("received %d of %d messages", len(list), count)
		}
		list = append(list, got...)
	}
	return list
}

// releaseAll releases messages, which makes them visible again.
func (s *stack) releaseAll(q *consumer.Queue, list []consumer.Received) {
	s.t.Helper()
	changes := make([]consumer.VisibilityChange, len(list))
	for i, m := range list {
		changes[i].Handle = m.Handle
	}
	testcheck.Must(s.t, errors.Join(q.ChangeVisibility(s.t.Context(), changes)...))
}

// bounds returns the offset of a partition's first retained message and the offset after its last.
func (s *stack) bounds(path string, partition int64) (start, end int64) {
	s.t.Helper()
	resp, err := s.conn.Topics().DescribeTopic(s.t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: true})
	var result Ydb_Topic.DescribeTopicResult
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
	for _, p := range result.GetPartitions() {
		if p.GetPartitionId() == partition {
			return p.GetPartitionStats().GetPartitionOffsets().GetStart(), p.GetPartitionStats().GetPartitionOffsets().GetEnd()
		}
	}
	s.t.Fatalf("%s has no partition %d", path, partition)
	return 0, 0
}

// Messages that are in flight or deleted are counted correctly even if they follow messages that have
// not been reloaded yet.
func TestCountsAfterARestart(t *testing.T) {
	testsize.Large(t)
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(_ *testing.T, s *stack) {
				for range 20 {
					s.write(0, plain(numbered(strings.Repeat("m", 1000), 1000)...)...)
				}
				q := s.standard()
				back := s.receiveMany(q, 8_000)
				s.delete(q, s.receiveMany(q, 8_000)...)
				s.receiveMany(q, 2_000)
				s.releaseAll(q, back)
				testcheck.Elapse(time.Second)
				goOn(s)
				q = s.standard()
				testcheck.Elapse(time.Minute)
				s.wantCounts(q, 10_000, 2_000, 0)
			})
		})
	}
}

// countReads counts the messages that are read from the topic.
func (s *stack) countReads() (read *atomic.Int64, stop func()) {
	read = new(atomic.Int64)
	stop = s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		if !ok {
			return topicd.Fault{}
		}
		for _, d := range m.GetReadResponse().GetPartitionData() {
			for _, b := range d.GetBatches() {
				if b.GetProducerId() == "" || !strings.HasPrefix(b.GetProducerId(), "sc/") {
					read.Add(int64(len(b.GetMessageData())))
				}
			}
		}
		return topicd.Fault{}
	})
	return read, stop
}

// Finished messages are not reread after a restart, even if an older message is unfinished, and their
// deduplication IDs still count.
func TestRestartSkipsFinishedMessages(t *testing.T) {
	testsize.Large(t)
	for _, fifo := range []bool{false, true} {
		for name, goOn := range restarts {
			t.Run(fmt.Sprintf("%s, fifo: %v", name, fifo), func(t *testing.T) {
				bubbleWithoutBlobs(t, func(t *testing.T, s *stack) {
					for k := range 10 {
						var list []message
						for i := range 1000 {
							id := fmt.Sprint(k*1000 + i)
							list = append(list, message{body: strings.Repeat("m", 1000), group: "g" + id, deduplication: "d" + id, private: true})
						}
						s.write(0, list...)
					}
					q := s.c.Queue(spec(fifo))
					s.receiveMany(q, 1)
					s.delete(q, s.receiveMany(q, 9_998)...)
					testcheck.Elapse(time.Second)
					goOn(s)
					read, stop := s.countReads()
					defer stop()
					q = s.c.Queue(spec(fifo))
					if got := s.receive(q, 0); len(got) != 1 {
						t.Errorf("a short poll received %d messages, want the last one", len(got))
					}
					if fifo {
						if !s.probe(q, "d5000", "g5000").duplicate {
							t.Error("the id of a message that was sent a moment ago is free")
						}
						s.write(0, message{body: "copy", group: "g7000", deduplication: "d7000", private: true})
						s.wantNone(q, time.Second)
					}
					if n := read.Load(); n > 6000 {
						t.Errorf("%d messages were read, to find 2", n)
					}
				})
			})
		}
	}
}

// One append can exceed the size of a record and of a request.
func TestLargeAppend(t *testing.T) {
	testsize.Large(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.wantNone(s.fifo(), 0)
		s.closeConsumer(s.c)
		acks := make(chan journal.Ack, 2)
		options := journal.Options{
			Topics: s.conn.Topics(), Path: journalPath(), Owner: "another",
			Key: journal.Key{Incarnation: 7}, Acked: func(a journal.Ack) { acks <- a },
		}
		log, _, err := journal.Open(t.Context(), options)
		testcheck.Must(s.t, err)
		ops := make([]lease.Op, 500_000)
		for i := range ops {
			ops[i] = lease.Op{Kind: lease.OpID, Offset: int64(i), Time: time.Now().UnixMilli(), Hash: lease.Hash{1, byte(i)}}
		}
		snapshot := make([]byte, 3<<20)
		copy(snapshot, lease.New(lease.Config{}).Snapshot(nil)) // The journal checks its version.
		testcheck.Must(s.t, log.Append(time.Now().UnixMilli(), ops, snapshot))
		testcheck.Must(s.t, (<-acks).Err)
		testcheck.Must(s.t, log.Append(time.Now().UnixMilli(), ops, nil))
		testcheck.Must(s.t, (<-acks).Err)
		log.Close()
		log, replay, err := journal.Open(t.Context(), options)
		testcheck.Must(s.t, err)
		defer log.Close()
		if len(replay.Snapshot) != 3<<20 || len(replay.Ops) != len(ops) || replay.Ops[len(ops)-1] != ops[len(ops)-1] {
			t.Errorf("read back a snapshot of %d bytes and %d ops", len(replay.Snapshot), len(replay.Ops))
		}
		s.c = s.another("last")
	})
}

// A queue whose partition was split while it had a backlog can be counted and purged.
func TestPurgeOfASplitWithABacklog(t *testing.T) {
	testsize.Large(t)
	for _, count := range []int{short, long} {
		for name, goOn := range goOnWith {
			t.Run(fmt.Sprint(count, ", ", name), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.writeBacklog(count)
					s.fifo()
					testcheck.Elapse(time.Second)
					testcheck.Must(s.t, s.control.Split(topic, 0))
					s.write(1, grouped("x", numbered("c", 700)...)...)
					testcheck.Must(s.t, s.control.Split(topic, 1))
					s.write(2, grouped("y", numbered("d", 800)...)...)
					s.write(3, grouped("x", numbered("e", 50)...)...)
					goOn(s)
					q := s.fifo()
					testcheck.Elapse(time.Second)
					s.wantCounts(q, int64(count+1550), 0, 0)
					testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
					s.wantCounts(q, 0, 0, 0)
					s.write(3, grouped("x", "sent after the purge")...)
					goOn(s)
					q = s.fifo()
					s.delete(q, s.want(q, "sent after the purge")["sent after the purge"])
					testcheck.Elapse(time.Minute)
					for p, end := range []int64{int64(count), 700, 800, 51} {
						if at := s.committed(topic, shared, int64(p)); at != end {
							t.Errorf("partition %d is committed to %d of %d", p, at, end)
						}
					}
				})
			})
		}
	}
}

// While a child reads its ancestors' IDs, it is served but delivers no messages.
func TestChildIsServedWhileItsAncestorsAreRead(t *testing.T) {
	for name, goOn := range restarts {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, hidden("first", "g"))
				q := s.fifo()
				s.delete(q, s.want(q, "first")["first"])
				testcheck.Elapse(2 * time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				s.write(1, message{body: "next", group: "h", deduplication: "e"})
				s.hide(q, s.want(q, "next")["next"], 0)
				goOn(s)
				defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					in, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
					for _, settings := range in.GetInitRequest().GetTopicsReadSettings() {
						if ok && settings.GetPath() == topic && slices.Equal(settings.GetPartitionIds(), []int64{0}) {
							return topicd.Fault{Delay: 20 * time.Second}
						}
					}
					return topicd.Fault{}
				})()
				q = s.fifo()
				began := time.Now()
				s.wantCounts(q, 1, 0, 0)
				if took := time.Since(began); took > time.Second {
					t.Errorf("the counts came after %v", took)
				}
				s.write(1, hidden("copy", "g"))
				s.delete(q, s.want(q, "next")["next"])
				s.wantNone(q, time.Minute)
			})
		})
	}
}

// The journal is trimmed while the children of a split wait for their parent.
func TestJournalIsTrimmedWhileChildrenWait(t *testing.T) {
	testsize.Long(t)
	counts := []int{short, long}
	if slowness > 1 {
		counts = counts[:1] // the long backlog would take two minutes and write too little to show trimming
	}
	for _, count := range counts {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.writeBacklog(count)
				q := s.fifo()
				testcheck.Elapse(time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				testcheck.Elapse(time.Second)
				// Extensions write to the journal without reading the backlog's large blobs again.
				var changes []consumer.VisibilityChange
				for _, m := range s.receive(q, time.Second) {
					changes = append(changes, consumer.VisibilityChange{Handle: m.Handle, Timeout: time.Hour})
				}
				records := 10_000 / slowness
				for range records {
					testcheck.Must(t, errors.Join(q.ChangeVisibility(t.Context(), changes)...))
					testcheck.Elapse(time.Millisecond)
				}
				testcheck.Elapse(10 * time.Minute)
				_, end := s.bounds(journalPath(), 0)
				if end < int64(records) {
					t.Fatalf("the journal got %d records, want at least %d", end, records)
				}
				if kept := end - s.committed(journalPath(), "journal", 0); kept > 3000 {
					t.Errorf("%d of %d records of the journal are kept", kept, end)
				}
			})
		})
	}
}

// Groups stay in order across splits whose parents have a backlog, regardless of which gateway reads
// them.
func TestOrderOverSplitsWithABacklog(t *testing.T) {
	testsize.Long(t)
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				next := make(map[string]int)
				total := 0
				put := func(partition int64, count, first, groups int) {
					for total += count; count > 0; count -= 500 {
						var list []message
						for i := range min(count, 500) {
							g := fmt.Sprint("g", first+i%groups)
							list = append(list, message{body: fmt.Sprintf("%s/%d/%s", g, next[g], strings.Repeat(".", 1000)), group: g})
							next[g]++
						}
						s.write(partition, list...)
					}
				}
				put(0, 6000, 0, 40)
				s.fifo()
				testcheck.Elapse(time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 0))
				put(1, 3000, 0, 20)
				put(2, 300, 20, 20)
				goOn(s)
				q := s.fifo()
				testcheck.Elapse(time.Second)
				testcheck.Must(s.t, s.control.Split(topic, 1))
				put(3, 300, 0, 10)
				put(4, 300, 10, 10)
				done := make(map[string]int)
				for round := 0; total > 0 && round < 2000; round++ {
					got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 100, Visibility: time.Hour, Wait: time.Second})
					testcheck.Must(s.t, err)
					for _, m := range got {
						parts := strings.Split(string(m.Record.Data), "/")
						if want := fmt.Sprint(done[parts[0]]); parts[1] != want {
							t.Fatalf("message %s of group %s came, want %s", parts[1], parts[0], want)
						}
						done[parts[0]]++
					}
					s.delete(q, got...)
					total -= len(got)
					if round%30 == 29 {
						goOn(s)
						q = s.fifo()
					}
				}
				if total != 0 {
					t.Errorf("%d messages did not come", total)
				}
				s.wantCounts(q, 0, 0, 0)
			})
		})
	}
}

// A journal that was removed and recreated while its queue was open is trimmed.
func TestRecreatedJournalIsTrimmed(t *testing.T) {
	testsize.Large(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain(numbered("m", 10)...)...)
		q := s.standard()
		work := func(n int) {
			for range n {
				list, err := q.Receive(t.Context(), tenForAMinute)
				if err != nil {
					testcheck.Elapse(time.Second)
					continue
				}
				s.releaseAll(q, list)
			}
			testcheck.Elapse(10 * time.Minute)
		}
		work(5000)
		s.dropTopic(journalPath())
		work(2500)
		_, end := s.bounds(journalPath(), 0)
		if kept := end - s.committed(journalPath(), "journal", 0); kept > 1000 {
			t.Errorf("%d of %d records are kept", kept, end)
		}
	})
}

// An empty FIFO queue grants read credit before it knows the size of messages, and while no group is ready.
func TestSmallMessagesAreNotReadFarAhead(t *testing.T) {
	testsize.Slow(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		read, stop := s.countReads()
		defer stop()
		s.wantNone(s.fifo(), time.Second)
		for i := range 200 {
			s.write(0, grouped("g", numbered(fmt.Sprintf("%090d-", i), 100)...)...)
			testcheck.Elapse(10 * time.Millisecond)
		}
		if n := read.Load(); n > 4000 {
			t.Errorf("%d of 20000 messages were read ahead, want about 2000", n)
		}
	})
}
