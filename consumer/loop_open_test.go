package consumer_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// No later append would make the new owner commit, and a child partition would wait for that commit.
func TestNextOwnerCommitsTheDeletesThatItRecovers(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		for committed, body := range []string{"a", "b"} {
			s.write(0, plain(body)...)
			s.delete(s.standard(), s.want(s.standard(), body)[body])
			s.crash()
			s.wantCommitted(int64(committed))

			s.wantCounts(s.standard(), 0, 0, 0)
			testcheck.Elapse(2 * time.Second)
			s.wantCommitted(int64(committed + 1))
		}
	})
}

// This server has no important consumers, so it removes old journal records even if they are needed. A new owner does
// not know how old they are.
func TestEachOwnerRewritesAJournalThatCanExpire(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openAs(t, vfs.NewCrashableMem(), topicd.ProfileStrict, m.apply)
		defer s.close()
		s.createTopic(topic, 1)
		s.write(0, plain("m")...)
		s.hide(s.standard(), s.want(s.standard(), "m")["m"], time.Hour)

		for range 2 {
			s.restart()
			synctest.Wait() // The server may still apply a trim that the previous owner has cancelled.
			_, end := s.bounds(journalPath(), 0)
			s.wantCounts(s.standard(), 0, 1, 0)

			testcheck.Elapse(2 * time.Second)
			if needed := s.committed(journalPath(), "journal", 0); needed < end {
				t.Errorf("the journal is needed from offset %d, want nothing that earlier owners wrote below %d", needed, end)
			}
		}
	})
}

// recordOldDelete gives a new queue a journal in the first format, which has neither deduplication IDs nor delays. The
// journal says that one of the messages is deleted.
func (s *stack) recordOldDelete(of consumer.Spec, offset byte, messages ...message) {
	s.t.Helper()
	s.wantCounts(s.c.Queue(of), 0, 0, 0)
	s.restart()

	s.write(0, messages...)
	s.forge(forged(1, 7, 0, 1, 1, 1, byte(lease.OpDelete), 2*offset, 1))
}

func TestJournalWithoutIDsLetsNoDuplicateThrough(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.recordOldDelete(s.fifoSpec(), 0, message{body: "original", group: "g", deduplication: "d", private: true})

		for _, next := range []string{"first", "second"} {
			s.write(0, message{body: "duplicate", group: "g", deduplication: "d", private: true})
			s.write(0, grouped("g", next)...)
			s.delete(s.fifo(), s.wantOnly(s.fifo(), next)[next])
			s.crash()
		}
	})
}

func TestJournalWithoutDelaysKeepsAMessageDelayed(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		of := spec(false)
		of.Settings.Delay = time.Minute
		s.recordOldDelete(of, 1, plain("delayed", "deleted")...)

		q := s.c.Queue(of)
		s.wantCounts(q, 0, 0, 1)
		testcheck.Elapse(time.Minute)
		s.wantOnly(q, "delayed")
	})
}

// The topic has lost messages, so such a change would apply to whatever is written at that offset next.
func TestAnyChangeAheadOfTheTopicIsCorruption(t *testing.T) {
	for name, kind := range map[string]lease.OpKind{"visibility": lease.OpVisible, "position of an SNS subscription": lease.OpCursor} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.wantCounts(s.standard(), 0, 0, 0)
				s.restart()

				log, _, err := journal.Open(t.Context(), journal.Options{
					Topics: s.conn.Topics(), Path: journalPath(), Key: journal.Key{Incarnation: 7}, Acked: func(journal.Ack) {},
				})
				testcheck.Must(t, err)
				testcheck.Must(t, log.Append(0, []lease.Op{{Kind: kind, Offset: 50}}, nil))
				synctest.Wait()
				log.Close()

				s.standard()
				testcheck.Elapse(time.Minute)
				if err := s.c.Ready(); !errors.Is(err, journal.ErrCorrupt) {
					t.Errorf("Ready returned %v, want ErrCorrupt", err)
				}
			})
		})
	}
}

func TestRecoveredIDsOfAnIdleQueueAreFreed(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, message{body: "m", group: "g", deduplication: "d", private: true})
		s.delete(s.fifo(), s.want(s.fifo(), "m")["m"])
		s.restart()

		q := s.fifo()
		s.wantNone(q, 0)
		if q.IDs() == 0 {
			t.Fatal("the queue has recovered no deduplication ID")
		}

		testcheck.Elapse(10 * time.Minute)
		if n := q.IDs(); n != 0 {
			t.Errorf("the queue holds %d deduplication IDs after ten minutes, want 0", n)
		}
	})
}
