package consumer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
)

// unfitLetter returns a message that is accepted, but whose copy is not. The argument says why. It must be stored as
// gzip, which it is not, so that its metadata cannot go into an envelope.
func (s *stack) unfitLetter(reason, group string) partition.Message {
	r := s.record(message{body: "unfit", group: group})
	if reason == "metadata" {
		r.Metadata = append(r.Metadata, codec.Item{Key: "h", Value: []byte(strings.Repeat("v", codec.MaxMetadataBytes-40))})
	}
	return partition.Message{Record: r}
}

// passDeadLetter returns how long a group waits for its dead letter, if others are given up just before it.
func (s *stack) passDeadLetter(q *consumer.Queue, group string, others []consumer.Received) time.Duration {
	s.t.Helper()
	s.write(0, message{body: "poison", group: group}, message{body: "next", group: group})
	poison := s.receiveMany(q, 1)
	s.releaseAll(q, slices.Concat(others, poison))

	began := time.Now()
	got := s.receiveMany(q, 1)
	took := time.Since(began)
	if body := string(got[0].Record.Data); body != "next" {
		s.t.Fatalf("received %q", body)
	}
	return took
}

func TestRejectedDeadLettersHardlyDelayAnother(t *testing.T) {
	const rejected = 2000
	for _, reason := range []string{"codec", "metadata"} {
		t.Run(reason, func(t *testing.T) {
			farFromTheServer(t, roundTrip, func(t *testing.T, s *stack) {
				if reason == "codec" {
					s.onlyRaw()
				}
				q := s.c.Queue(fifoWithOneReceive())
				s.passDeadLetter(q, "first", nil)
				testcheck.Elapse(10 * time.Second)
				alone := s.passDeadLetter(q, "alone", nil)
				testcheck.Elapse(10 * time.Second)

				letters := make([]partition.Message, rejected)
				for i := range letters {
					letters[i] = s.unfitLetter(reason, fmt.Sprint("g", i))
				}
				s.store(0, codec.Gzip, letters)
				beside := s.passDeadLetter(q, "beside", s.receiveMany(q, rejected))

				t.Logf("alone %v, beside the rejected ones %v", alone, beside)
				if beside > 2*alone {
					t.Error("the dead letter took more than twice as long")
				}
				if got := s.stored(t, dead); !slices.Equal(got, []string{"poison", "poison", "poison"}) {
					t.Errorf("%d dead letters are stored, want the three ordinary ones", len(got))
				}
				s.wantCounts(q, 0, rejected+3, 0)
			})
		})
	}
}

// A message that the target has stored does not return when the target stops supporting its codec.
func TestStoredDeadLetterIsNotRejectedLater(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		s.write(0, message{body: "zipped", codec: codec.Gzip})
		release := s.control.HoldAcks(dead)
		q := s.c.Queue(oneReceive())
		s.fail(q, "zipped")
		s.fail(q)
		testcheck.Elapse(time.Second)

		s.onlyRaw()
		s.restart()
		release()
		q = s.c.Queue(oneReceive())
		s.wantNone(q, 10*time.Second)
		s.wantCounts(q, 0, 0, 0)
		if got := s.stored(t, dead); !slices.Equal(got, []string{"zipped"}) {
			t.Errorf("the dead letters are %q", got)
		}
	})
}

// If the target accepts the codec after a crash, it must not take the rejected message for one that it already has.
func TestRejectionIsJournaledBeforeALaterWrite(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		s.onlyRaw()
		s.write(0, message{body: "zipped", codec: codec.Gzip})
		s.write(0, message{body: "plain"})
		mend := s.failCalls("Describe", dead)
		q := s.c.Queue(oneReceive())
		s.fail(q, "zipped", "plain")
		s.fail(q)
		testcheck.Elapse(time.Second)

		s.dropAppends()
		mend()
		testcheck.Elapse(4 * time.Second)
		if got := s.stored(t, dead); len(got) > 0 {
			t.Errorf("%q was written before the journal had the rejection", got)
		}
	})
}
