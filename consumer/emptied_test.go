package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
)

// Retention removes messages that were never received, the last one included.
func TestEmptiedPartition(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		t.Run(fmt.Sprint("fifo: ", fifo), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, grouped("g", "a", "b")...)
				testcheck.Must(s.t, s.control.Expire(topic))
				queue := func() *consumer.Queue { return s.c.Queue(spec(fifo)) }
				s.wantNone(queue(), time.Second)
				s.wantCounts(queue(), 0, 0, 0)
				s.commits(0, 2)
				if fifo && s.probe(queue(), "new", "g").duplicate {
					t.Error("a new id is a duplicate")
				}
				s.serves(queue, "c")
				s.commits(0, 3)
			})
		})
	}
}

func TestEmptiedPartitionWithMessagesInFlight(t *testing.T) {
	for name, restart := range map[string]func(*stack){"stop": (*stack).restart, "crash": (*stack).crash} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(_ *testing.T, s *stack) {
				s.write(0, grouped("g", "a", "b")...)
				s.want(s.fifo(), "a", "b")
				testcheck.Must(s.t, s.control.Expire(topic))
				restart(s)
				s.wantNone(s.fifo(), 2*time.Minute)
				s.wantCounts(s.fifo(), 0, 0, 0)
				s.serves(s.fifo, "c")
				s.commits(0, 3)
			})
		})
	}
}

// The children of an emptied parent serve, and the parent is committed to its end.
func TestEmptiedParent(t *testing.T) {
	for _, finished := range []bool{false, true} {
		t.Run(fmt.Sprint("finished: ", finished), func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, hidden("old", "g"))
				if finished {
					s.delete(s.fifo(), s.want(s.fifo(), "old")["old"])
				}
				s.restart()
				testcheck.Must(s.t, s.control.Split(topic, 0))
				testcheck.Must(s.t, s.control.Expire(topic))
				child := hidden("new", "g") // An original that was never loaded does not count.
				if finished {
					s.write(1, hidden("copy of a delivered message", "g"))
					child.deduplication = "e"
				}
				last := s.write(1, child)
				got := s.receive(s.fifo(), time.Second)
				if len(got) != 1 || bodies(got)[0] != "new" {
					t.Fatalf("received %v, want the child's message", bodies(got))
				}
				s.delete(s.fifo(), got...)
				if s.probe(s.fifo(), "other", "g").duplicate {
					t.Error("a new id is a duplicate")
				}
				s.wantCounts(s.fifo(), 0, 0, 0)
				s.commits(0, 1)
				s.commits(1, last+1)
			})
		})
	}
}

// A journal without a protecting consumer is emptied while its queue is closed.
func TestEmptiedJournal(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.serves(s.standard, "a")
		s.commits(0, 1)
		s.restart()
		testcheck.Must(s.t, s.control.Expire(journalPath()))
		if _, found, err := journal.Inspect(t.Context(), s.conn.Topics(), journalPath(), 0, journal.Key{Incarnation: 7}); found || err != nil {
			t.Errorf("inspecting the journal: found %v, %v", found, err)
		}
		s.wantNone(s.standard(), time.Second)
		s.serves(s.standard, "b")
		s.restart()
		s.wantNone(s.standard(), time.Second)
		s.commits(0, 2)
	})
}
