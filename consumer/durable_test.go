package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// restarts lists the ways to restart a consumer.
var restarts = map[string]func(s *stack){
	"stop":  (*stack).restart,
	"crash": (*stack).crash,
}

// Acknowledged state survives a restart: leases with their deadlines and counts, deletes and
// visibility changes.
func TestRestartKeepsLeases(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, s *stack) {
				s.write(0, plain("deleted", "held", "extended")...)
				s.write(1, plain("given back", "waiting")...)
				q := s.standard()
				began := time.Now()
				got := s.want(q, "deleted", "held", "extended", "given back", "waiting")
				s.delete(q, got["deleted"])
				s.hide(q, got["extended"], time.Hour)
				s.hide(q, got["given back"], 0)
				s.hide(q, got["waiting"], 0)
				testcheck.Elapse(20 * time.Second)

				restart(s)

				q = s.standard()
				again := s.want(q, "given back", "waiting")
				for body, m := range again {
					if m.ReceiveCount != 2 || !m.FirstReceived.Equal(got[body].FirstReceived) {
						t.Errorf("%s: count %d, first received %v; before %v", body, m.ReceiveCount, m.FirstReceived, got[body].FirstReceived)
					}
				}
				s.wantCounts(q, 0, 4, 0)
				s.delete(q, again["waiting"], got["given back"]) // any handle works, including the first owner's
				held := s.receive(q, time.Minute)
				if took := time.Since(began); !slices.Equal(bodies(held), []string{"held"}) || held[0].ReceiveCount != 2 || took < time.Minute {
					t.Errorf("received %v after %v, want held after a minute", bodies(held), took)
				}
				s.delete(q, held...)
				s.delete(q, got["extended"]) // an unexpired lease, with the first owner's handle
				testcheck.Elapse(2 * time.Hour)
				s.wantNone(q, 0)
				s.wantCounts(q, 0, 0, 0)
			})
		})
	}
}

// A state of thousands of records is restored from snapshots at any moment, and the records that they
// replace are trimmed from the journal.
func TestSnapshots(t *testing.T) {
	testsize.Slow(t)
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.standard()
				var want []string
				for round := range 6 {
					batch := numbered(fmt.Sprintf("%d-", round), 100)
					s.write(0, plain(batch...)...)
					got := s.want(q, batch...)
					for i, m := range mapValues(got) { // one record each
						if i%10 == 0 {
							s.hide(q, m, time.Hour)
							want = append(want, string(m.Record.Data))
						} else {
							s.delete(q, m)
						}
					}
					restart(s)
					q = s.standard()
				}
				s.wantCounts(q, 0, int64(len(want)), 0)
				s.wantNone(q, 20*time.Second)
				testcheck.Elapse(time.Hour)
				for body, m := range s.want(q, want...) {
					if m.ReceiveCount != 2 {
						t.Errorf("%s: count %d, want 2", body, m.ReceiveCount)
					}
				}
				if trimmed := s.committed(journalPath(), "journal", 0); trimmed < 256 {
					t.Errorf("the journal is needed from offset %d on, after more than 600 records", trimmed)
				}
			})
		})
	}
}

// One partition fills the journal. It can be trimmed only once each of the other three has written a new snapshot.
func TestEachIdlePartitionRenewsItsSnapshot(t *testing.T) {
	const (
		maxLag          = 1024 // records that may follow an idle partition's snapshot
		snapshotRecords = 256  // records between the busy partition's snapshots
	)
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		defer s.orderTrims()()

		q := s.standard()
		m := s.want(q, unequalBodies...)
		s.delete(q, m["b1"], m["b3"], m["c2"])
		s.hide(q, m["c0"], 0)

		for i := range maxLag + snapshotRecords {
			s.hide(q, m["a0"], time.Hour+time.Duration(i)*time.Second)
		}
		testcheck.Elapse(2 * time.Second)
		if trimmed := s.committed(journalPath(), "journal", 0); trimmed < maxLag {
			t.Errorf("the journal is trimmed up to offset %d, want at least %d", trimmed, maxLag)
		}

		s.crash()
		s.wantCounts(s.standard(), 1, 6, 0)
		s.wantOnly(s.standard(), "c0")
	})
}

// Neither an idle nor a finished partition prevents the journal from being trimmed.
func TestJournalIsTrimmedPastIdlePartitions(t *testing.T) {
	testsize.Slow(t)
	busy := func(t *testing.T, s *stack, partition int64) {
		t.Helper()
		defer s.orderTrims()()

		q := s.standard()
		batch := numbered("m", 1500)
		for i := range 15 {
			s.write(partition, plain(batch[100*i:100*(i+1)]...)...)
		}
		for _, m := range mapValues(s.want(q, batch...)) { // one record each
			s.delete(q, m)
		}
		testcheck.Elapse(2 * time.Second)
		if trimmed := s.committed(journalPath(), "journal", 0); trimmed < 400 {
			t.Errorf("the journal is needed from offset %d on, after more than 1500 records", trimmed)
		}
	}
	t.Run("never used", func(t *testing.T) {
		bubble(t, 2, func(t *testing.T, s *stack) { busy(t, s, 0) })
	})
	t.Run("in flight", func(t *testing.T) {
		bubble(t, 2, func(t *testing.T, s *stack) {
			s.write(1, plain("kept")...)
			q := s.standard()
			s.hide(q, s.want(q, "kept")["kept"], time.Hour)
			busy(t, s, 0)
			s.crash()
			q = s.standard()
			s.wantCounts(q, 0, 1, 0)
			testcheck.Elapse(time.Hour)
			if m := s.want(q, "kept")["kept"]; m.ReceiveCount != 2 {
				t.Errorf("count %d, want 2", m.ReceiveCount)
			}
		})
	})
	t.Run("split and done", func(t *testing.T) {
		splitting(t, func(t *testing.T, s *stack) {
			s.write(0, plain("done")...)
			q := s.standard()
			s.delete(q, s.want(q, "done")["done"])
			testcheck.Elapse(2 * time.Second)
			testcheck.Must(s.t, s.control.Split(topic, 0))
			testcheck.Elapse(2 * time.Second)
			busy(t, s, 1)
			s.restart()
			s.write(2, plain("new")...)
			q = s.standard()
			s.delete(q, s.want(q, "new")["new"])
			s.wantCounts(q, 0, 0, 0)
		})
	})
}

// After another owner has fenced it, an owner returns errors. It serves again only after it has
// replayed what the other may have written.
func TestFencedOwnerAcknowledgesNothing(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b")...)
		q := s.standard()
		s.wantCounts(q, 2, 0, 0)
		release := s.control.HoldAcks(journalPath())
		result := make(chan error, 1)
		go func() {
			_, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute})
			result <- err
		}()
		synctest.Wait()
		release2 := release
		fenced := make(chan struct{})
		go func() { s.fence(0); close(fenced) }()
		synctest.Wait()
		release2()
		<-fenced
		if err := <-result; !errors.Is(err, consumer.ErrUnavailable) && err != nil {
			t.Errorf("the fenced owner answered %v", err)
		}
		// It fences the other owner in turn. Nothing is delivered twice within a minute.
		seen := map[string]int{}
		for deadline := time.Now().Add(50 * time.Second); time.Now().Before(deadline); {
			got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 10, Visibility: time.Minute, Wait: time.Second})
			if err != nil {
				testcheck.Elapse(100 * time.Millisecond)
				continue
			}
			for _, m := range got {
				seen[string(m.Record.Data)]++
			}
		}
		if seen["a"] > 1 || seen["b"] != 1 {
			t.Errorf("handed out %v", seen)
		}
	})
}

// Two consumers share one topic, as two gateways do. One stands by until the other closes, and every
// lease survives the change of owner. TestQueueMoves covers a Home.
func TestTakeover(t *testing.T) {
	bubbleIn(t, soleMode, 4, func(t *testing.T, s *stack) {
		for p := range int64(4) {
			s.write(p, plain(numbered(fmt.Sprintf("%d-", p), 5)...)...)
		}
		first := s.standard()
		leased := map[string]bool{}
		for _, m := range s.receive(first, 0) {
			leased[string(m.Record.Data)] = true
		}
		second := s.another("second")
		defer s.closeConsumer(second)
		take := func(q *consumer.Queue) {
			// A receive waits while the other consumer serves the queue.
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			got, err := q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: 10 * time.Minute, Wait: time.Second})
			if err != nil && !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("receiving: %v", err)
			}
			for _, m := range got {
				if leased[string(m.Record.Data)] {
					t.Errorf("%s was handed out twice", m.Record.Data)
				}
				leased[string(m.Record.Data)] = true
			}
		}
		for range 5 {
			take(second.Queue(spec(false)))
			take(first)
		}
		s.closeConsumer(s.c)
		for range 15 {
			take(second.Queue(spec(false)))
		}
		if len(leased) != 20 {
			t.Errorf("%d of 20 messages were handed out", len(leased))
		}
	})
}

// While the journal cannot be written, no request succeeds. Once it can, the state is that of the
// journal.
func TestJournalLost(t *testing.T) {
	faults := map[string]func(s *stack) (repair func()){
		"sessions killed": func(s *stack) func() {
			if n := s.control.KillSessions(journalPath()); n == 0 {
				s.t.Error("the journal had no session")
			}
			return func() {}
		},
		"reopening fails": func(s *stack) func() {
			s.control.Fail("StreamWrite", 5, unavailable)
			s.control.KillSessions(journalPath())
			return func() {}
		},
		"no acknowledgements": func(s *stack) func() { return s.control.HoldAcks(journalPath()) },
		"data sessions killed": func(s *stack) func() {
			s.control.KillSessions(topic)
			return func() {}
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, plain(numbered("m", 6)...)...)
				q := s.standard()
				got := s.want(q, numbered("m", 6)...)
				s.delete(q, got["m0"])
				s.hide(q, got["m1"], time.Hour)
				repair := fault(s)
				deleted := q.Delete(t.Context(), []string{got["m2"].Handle})[0]
				hidden := q.ChangeVisibility(t.Context(), []consumer.VisibilityChange{{Handle: got["m3"].Handle, Timeout: time.Hour}})[0]
				for _, err := range []error{deleted, hidden} {
					if err != nil && !errors.Is(err, consumer.ErrUnavailable) {
						t.Errorf("meanwhile: %v", err)
					}
				}
				repair()
				testcheck.Elapse(10 * time.Second)
				testcheck.Must(s.t, s.c.Ready())
				s.wantNone(q, 0) // every one-minute lease is still valid
				testcheck.Elapse(time.Minute)
				back := map[string]bool{}
				for range 5 {
					for _, m := range s.receive(q, 0) {
						back[string(m.Record.Data)] = true
						if m.ReceiveCount != 2 {
							t.Errorf("%s: count %d, want 2", m.Record.Data, m.ReceiveCount)
						}
					}
				}
				if back["m0"] || back["m1"] || back["m2"] && deleted == nil || back["m3"] && hidden == nil {
					t.Errorf("came back: %v; delete %v, change %v", back, deleted, hidden)
				}
				if !back["m4"] || !back["m5"] {
					t.Errorf("the leases that ended are not back: %v", back)
				}
			})
		})
	}
}

// Ready reports which partition is not served and why, but only while that lasts.
func TestReady(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.wantNone(s.standard(), 0)
		testcheck.Must(s.t, s.c.Ready())
		s.control.Fail("StreamWrite", 3, unavailable)
		s.control.KillSessions(journalPath())
		testcheck.Elapse(10 * time.Millisecond)
		if err := s.c.Ready(); err == nil {
			t.Error("ready without a journal")
		}
		testcheck.Elapse(10 * time.Second)
		testcheck.Must(s.t, s.c.Ready())
	})
}

// A journal that refers to messages beyond the topic's end is corrupt. Deleted messages must not be
// redelivered because of it.
func TestJournalAheadOfTheTopicIsCorrupt(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := open(t, vfs.NewMem(), m.apply)
		defer s.close()
		s.createTopic(topic, 1)
		s.write(0, plain("a", "b")...)
		q := s.standard()
		s.delete(q, mapValues(s.want(q, "a", "b"))...)
		s.restart()
		s.dropTopic(topic)
		s.createTopic(topic, 1)
		s.write(0, plain("c")...)
		if got, err := s.standard().Receive(t.Context(), consumer.ReceiveRequest{Max: 10, Wait: time.Second}); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("received %v, %v", bodies(got), err)
		}
		if err := s.c.Ready(); err == nil {
			t.Error("ready with a damaged journal")
		}
	})
}

// A snapshot that becomes due while the journal does not respond waits without spinning.
func TestSnapshotDueWhileAppending(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b")...)
		q := s.standard()
		got := s.want(q, "a", "b")
		testcheck.Elapse(5*time.Minute - 2*time.Second)
		release := s.control.HoldAcks(journalPath())
		deleted := make(chan error, 1)
		go func() { deleted <- q.Delete(t.Context(), []string{got["a"].Handle})[0] }()
		testcheck.Elapse(4 * time.Second) // virtual time would not advance if a goroutine were spinning
		release()
		testcheck.Must(s.t, <-deleted)
		testcheck.Elapse(time.Minute)
		s.delete(q, s.want(q, "b")["b"])
	})
}
