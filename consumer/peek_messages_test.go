package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

// peekAll follows the pages of a peek to its end.
func (s *stack) peekAll(of consumer.Spec, r consumer.PeekRequest) (all []consumer.Peeked, pages int) {
	s.t.Helper()
	if r.Max == 0 {
		r.Max = 100
	}
	for pages = 1; pages <= 100; pages++ {
		page, err := s.c.Search(s.t.Context(), of, r)
		testcheck.Must(s.t, err)
		found, next := page.Messages, page.Next
		if len(found) > r.Max {
			s.t.Errorf("a page has %d messages, want at most %d", len(found), r.Max)
		}
		all = append(all, found...)
		if next == nil {
			return all, pages
		}
		r.From = *next
	}
	s.t.Fatal("the pages do not end")
	return nil, 0
}

// wantPeek compares a peek with a list of bodies. An invisible message is written with its state
// and the time until it is visible, a received one with its count, and a blocking one with the
// number of messages behind it.
func (s *stack) wantPeek(of consumer.Spec, r consumer.PeekRequest, want ...string) {
	s.t.Helper()
	found, _ := s.peekAll(of, r)
	var got []string
	for _, m := range found {
		text := string(m.Record.Data)
		left := time.Until(time.UnixMilli(m.VisibleAt)).Round(time.Minute).Minutes()
		switch {
		case m.Moving:
			text += " moving"
		case m.State == lease.StateInFlight:
			text += fmt.Sprintf(" in flight %.0fm", left)
		case m.State == lease.StateDelayed:
			text += fmt.Sprintf(" delayed %.0fm", left)
		}
		if m.Receives > 0 {
			text += fmt.Sprint(" x", m.Receives)
		}
		if m.Waiting > 0 {
			text += fmt.Sprint(" +", m.Waiting)
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("open: %v, peek %+v:\n got %q\nwant %q", s.c.Open(of), r, got, want)
	}
}

// openAndClosed runs check on the open queue, and again after a restart, which leaves it closed.
func (s *stack) openAndClosed(of consumer.Spec, check func()) {
	s.t.Helper()
	check()
	s.restart()
	check()
	if s.c.Open(of) {
		s.t.Error("the peek has opened the queue")
	}
}

func TestPeekShowsEveryStateAndChangesNothing(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		of, q := spec(false), s.standard()
		s.write(0, plain("deleted", "leased", "returned")...)
		got := s.want(q, "deleted", "leased", "returned")
		s.delete(q, got["deleted"])
		s.hide(q, got["leased"], time.Hour)
		s.hide(q, got["returned"], 0)
		s.write(1, message{body: "late", delay: 600}, message{body: "tenant", group: "t"})
		s.openAndClosed(of, func() {
			testcheck.Elapse(5 * time.Second)
			journalEnd := func() int64 {
				end, err := ydb.SourceOf(s.conn.Topics(), journalPath(), 0).End(t.Context())
				testcheck.Must(s.t, err)
				return end
			}
			before := journalEnd()
			for _, maxMessages := range []int{1, 3, 4} {
				s.wantPeek(of, consumer.PeekRequest{Max: maxMessages}, "leased in flight 60m x1", "returned x1", "late delayed 10m", "tenant")
			}
			s.wantPeek(of, consumer.PeekRequest{State: lease.StateVisible}, "returned x1", "tenant")
			s.wantPeek(of, consumer.PeekRequest{State: lease.StateInFlight}, "leased in flight 60m x1")
			s.wantPeek(of, consumer.PeekRequest{State: lease.StateDelayed}, "late delayed 10m")
			s.wantPeek(of, consumer.PeekRequest{Group: "t"}, "tenant")
			s.wantPeek(of, consumer.PeekRequest{From: consumer.Position{Offset: 2}, OnePartition: true}, "returned x1")
			testcheck.Elapse(5 * time.Second)
			if end := journalEnd(); end != before {
				t.Errorf("the journal grew from %d to %d records", before, end)
			}
		})
		if got := s.want(s.standard(), "returned", "tenant"); got["returned"].ReceiveCount != 2 || got["tenant"].ReceiveCount != 1 {
			t.Errorf("received %+v, want the receive counts 2 and 1", got)
		}
	})
}

func TestPeekOmitsPurgedAndExpiredMessages(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		of := retaining(false, 10*time.Minute)
		s.write(0, plain("old")...)
		s.wantPeek(of, consumer.PeekRequest{}, "old") // The queue has no journal yet.
		testcheck.Elapse(6 * time.Minute)
		s.write(0, plain("young")...)
		s.deadLetter("expired in its source queue", time.Hour)
		testcheck.Elapse(6 * time.Minute)
		s.wantPeek(of, consumer.PeekRequest{}, "young")
		q := s.c.Queue(of)
		s.wantCounts(q, 1, 0, 0)
		s.wantPeek(of, consumer.PeekRequest{}, "young")
		testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
		s.write(0, plain("new")...)
		s.openAndClosed(of, func() { s.wantPeek(of, consumer.PeekRequest{}, "new") })
	})
}

func TestPeekShowsMovingMessages(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		of := oneReceive()
		q := s.c.Queue(of)
		s.write(0, plain("poison")...)
		s.hide(q, s.want(q, "poison")["poison"], 0)
		s.wantPeek(of, consumer.PeekRequest{}, "poison x1") // A receive would move it.
		defer s.control.Intercept(slowWriters(dead))()
		s.wantNone(q, 0)
		s.wantPeek(of, consumer.PeekRequest{State: lease.StateInFlight}, "poison moving x1")
	})
}

// The backlog is longer than the readahead, and larger than what one page reads.
func TestPeekSearchesABacklogInBoundedPages(t *testing.T) {
	testsize.Slow(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		of := retaining(false, time.Hour)
		for range 3 {
			s.write(0, plain(numbered(strings.Repeat("x", 6<<10), 1000)...)...)
		}
		s.write(0, message{body: "needle", group: "rare", delay: 900})
		_, err := s.c.Queue(of).Counts(t.Context())
		testcheck.Must(s.t, err)
		s.openAndClosed(of, func() {
			found, pages := s.peekAll(of, consumer.PeekRequest{Group: "rare", State: lease.StateDelayed})
			if len(found) != 1 || found[0].Offset != 3000 || !s.c.Open(of) && pages != 2 {
				t.Errorf("found %d messages in %d pages, want the last one, and two pages of a closed queue", len(found), pages)
			}
			if found, pages := s.peekAll(of, consumer.PeekRequest{State: lease.StateInFlight}); len(found) != 0 || pages != 1 {
				t.Errorf("found %d messages in flight in %d pages, want none without reading the backlog", len(found), pages)
			}
		})
		testcheck.Elapse(2 * time.Hour)
		s.write(0, plain("fresh")...)
		if found, pages := s.peekAll(of, consumer.PeekRequest{}); len(found) != 1 || pages != 1 {
			t.Errorf("found %d messages in %d pages, want one without reading the expired backlog", len(found), pages)
		}
	})
}

func TestPeekPagesBeyondTheReadahead(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		want := numbered(strings.Repeat("x", 1<<10), 3500)
		s.write(0, plain(want...)...)
		s.wantCounts(s.standard(), 3500, 0, 0)
		s.wantPeek(spec(false), consumer.PeekRequest{Max: 999}, want...)
	})
}

func TestPeekShowsWhatBlocksAGroup(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		of, q := spec(true), s.fifo()
		s.write(0, grouped("a", "a1", "a2")...)
		s.want(q, "a1", "a2")
		s.write(0, append(grouped("a", "a3"), grouped("b", "b1")...)...)
		s.write(0, message{body: "first", group: "b", deduplication: "same", private: true},
			message{body: "duplicate", group: "b", deduplication: "same", private: true})
		s.openAndClosed(of, func() {
			s.wantPeek(of, consumer.PeekRequest{Blocking: true}, "a1 in flight 1m x1 +2")
			s.wantPeek(of, consumer.PeekRequest{Group: "b"}, "b1", "first")
		})
		of.Settings.Delay = 5 * time.Minute
		s.wantPeek(of, consumer.PeekRequest{Blocking: true, Max: 1}, "a1 in flight 1m x1 +2", "b1 delayed 5m +1")
	})
}

func TestPeekFollowsAGroupAcrossASplit(t *testing.T) {
	splitting(t, func(_ *testing.T, s *stack) {
		of, q := spec(true), s.fifo()
		s.write(0, grouped("g", "parent")...)
		first := s.want(q, "parent")["parent"]
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, append(grouped("g", "child"), grouped("h", "free")...)...)
		testcheck.Elapse(time.Second)
		s.wantPeek(of, consumer.PeekRequest{Group: "g"}, "parent in flight 1m x1", "child")
		s.wantPeek(of, consumer.PeekRequest{Blocking: true}, "parent in flight 1m x1", "child")
		s.delete(q, first)
		testcheck.Elapse(time.Second)
		s.wantPeek(of, consumer.PeekRequest{Blocking: true})
	})
}

func TestPeekErrors(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		r := consumer.PeekRequest{From: consumer.Position{Partition: 1}, OnePartition: true, Max: 1}
		if _, err := s.c.Search(t.Context(), spec(false), r); !errors.Is(err, consumer.ErrNoPartition) {
			t.Errorf("a partition that does not exist: %v", err)
		}
		s.dropTopic(topic)
		if _, err := s.c.Search(t.Context(), spec(false), r); !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("a topic that does not exist: %v", err)
		}
	})
}

// BenchmarkPeek reads the first and the last 100 messages of an open and of a closed queue. Only
// the largest backlog exceeds the store's memtable.
func BenchmarkPeek(b *testing.B) {
	kinds(b, []int{1_000, 100_000, 1_000_000}, func(b *testing.B, fifo bool, waiting int) {
		l := newBacklog(b, fifo, waiting+10)
		l.life(l.c.Queue(spec(fifo)))
		for _, state := range []string{"open", "closed"} {
			for _, from := range []int{0, waiting - 100} {
				b.Run(fmt.Sprintf("%s/from=%d", state, from), func(b *testing.B) {
					began := processorTime()
					for b.Loop() {
						found, err := l.c.Search(b.Context(), spec(fifo), consumer.PeekRequest{From: consumer.Position{Offset: int64(from)}, Max: 100})
						if err != nil || len(found.Messages) != 100 {
							b.Fatalf("found %d messages: %v", len(found.Messages), err)
						}
					}
					b.ReportMetric(float64((processorTime()-began).Microseconds())/float64(b.N), "cpu-us/op")
				})
			}
			l.restart()
		}
	})
}

func TestFormerOwnerFindsWhatItsSuccessorHasDeleted(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		former := f.takeOver()
		testcheck.Must(t, former.sendInGroup("h", "e", "holds the commit back", func() {}).Err)
		former.send("d", "deleted")
		testcheck.Elapse(5 * time.Second)
		f.control.Silence("StreamWrite", journalPath()) // The former owner does not notice the fence.
		next := f.takeOver()
		f.delete(next.q, f.want(next.q, "holds the commit back", "deleted")["deleted"])
		found, err := former.c.Search(t.Context(), f.spec, consumer.PeekRequest{State: lease.StateDeleted, Max: 10})
		if err != nil || len(found.Messages) != 1 {
			t.Errorf("found %d deleted messages, %v; want 1", len(found.Messages), err)
		}
	})
}

// An operator repeats a delete that has timed out. The search must find the message, because the delete is never stored.
func TestSearchShowsNoEarlierChangeThatIsNotDurable(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "stays")
		testcheck.Elapse(5 * time.Second)
		f.control.Silence("StreamWrite", journalPath())
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := g.q.Edit(ctx, lease.Discard, 0, []lease.Pick{{Offset: 0}}); err == nil {
			t.Fatal("the delete has succeeded")
		}
		found, err := g.c.Search(t.Context(), f.spec, consumer.PeekRequest{Max: 10})
		if err != nil || len(found.Messages) != 1 {
			t.Errorf("found %d messages, %v; want 1", len(found.Messages), err)
		}
	})
}
