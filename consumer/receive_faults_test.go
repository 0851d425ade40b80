package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// shortPoll runs a short poll with the gateway's default timeout.
func (s *stack) shortPoll(q *consumer.Queue) (found int, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()

	began := time.Now()
	got, err := q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: time.Hour})
	s.c.Free(got)
	return len(got), time.Since(began), err
}

// pollUntilEmpty counts the messages that short polls find until some of them have been empty. It retries errors, as an SDK does.
func (s *stack) pollUntilEmpty(q *consumer.Queue, emptyPolls int) (total int) {
	for i := 0; i < 1000 && emptyPolls > 0; i++ {
		found, _, err := s.shortPoll(q)
		total += found
		if err != nil {
			testcheck.Sleep(100 * time.Millisecond)
		} else if found == 0 {
			emptyPolls--
		}
	}
	return total
}

// failReadOpenings makes a partition unreadable: its read sessions do not open.
func (s *stack) failReadOpenings(partition int64) (undo func()) {
	defer s.control.KillSessions(topic)
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		session := m.GetStartPartitionSessionRequest().GetPartitionSession()
		if p.Path == topic && session != nil && session.GetPartitionId() == partition {
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		}
		return topicd.Fault{}
	})
}

// disturbReads applies a fault to the responses that carry messages of the topic.
func (s *stack) disturbReads(fault topicd.Fault) (undo func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		if p.Path == topic && m.GetReadResponse() != nil {
			return fault
		}
		return topicd.Fault{}
	})
}

func TestShortPollsGiveUpOnlyOnAHeldUpBacklog(t *testing.T) {
	t.Run("blocked", func(t *testing.T) {
		withThrottledBacklog(t, true, 96, func(t *testing.T, s *stack, q *consumer.Queue) {
			s.receiveMany(q, 1)
			timeEmptyPoll(t, q, time.Minute)
			if took := timeEmptyPoll(t, q, time.Minute); took > 500*time.Millisecond {
				t.Errorf("the second poll took %v", took)
			}
		})
	})

	t.Run("lost connection", func(t *testing.T) {
		bubble(t, 1, func(t *testing.T, s *stack) {
			q := s.standard()
			s.wantNone(q, time.Second)
			defer s.disturbReads(topicd.Fault{Delay: time.Second})()
			s.write(0, plain(numbered("m", 20)...)...)

			time.AfterFunc(500*time.Millisecond, func() {
				s.control.KillSessions(journalPath())
				s.control.KillSessions(topic)
			})
			if got := s.pollUntilEmpty(q, 1); got != 20 {
				t.Errorf("the drain got %d of 20 messages", got)
			}
		})
	})
}

func TestShortPollsOutlastAFault(t *testing.T) {
	for name, tt := range map[string]struct {
		begin      func(s *stack)
		emptyPolls int
	}{
		"failed reads": {func(s *stack) { time.AfterFunc(3*time.Second, s.failReadOpenings(0)) }, 1},
		"slow reads":   {func(s *stack) { time.AfterFunc(11*time.Second, s.disturbReads(topicd.Fault{Delay: 11 * time.Second})) }, 3},
		"reopening": {func(s *stack) {
			s.fence(0)
			s.control.Delay("StreamWrite", 3, time.Second)
		}, 1},
		"the empty partition recovers first": {func(s *stack) {
			time.AfterFunc(24*time.Second, s.failReadOpenings(0))
			time.AfterFunc(21*time.Second, s.failReadOpenings(1))
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, s *stack) {
				q := s.standard()
				s.wantNone(q, time.Second)

				tt.begin(s)
				s.write(0, plain("a", "b")...)
				if got := s.pollUntilEmpty(q, tt.emptyPolls); got != 2 {
					t.Errorf("the drain got %d of 2 messages", got)
				}
			})
		})
	}
}

func TestUnreadablePartitionDelaysOneShortPoll(t *testing.T) {
	for name, begin := range map[string]func(s *stack) (undo func()){
		"openings fail": func(s *stack) func() { return s.failReadOpenings(0) },
		"reads fail":    func(s *stack) func() { return s.disturbReads(topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}) },
	} {
		for partitions, want := range map[int64]error{1: consumer.ErrUnavailable, 2: nil} {
			bubble(t, partitions, func(t *testing.T, s *stack) {
				q := s.standard()
				s.wantNone(q, time.Second)
				undo := begin(s)
				s.write(0, plain("a")...)

				for i := range 20 {
					found, took, err := s.shortPoll(q)
					if found > 0 || !errors.Is(err, want) || (i > 0 && took > 500*time.Millisecond) {
						t.Fatalf("%s, %d partitions: poll %d got %d messages and the error %v after %v", name, partitions, i, found, err, took)
					}
				}

				undo()
				testcheck.Elapse(10 * time.Second)
				s.want(q, "a")
				s.wantNone(q, 0)
			})
		}
	}
}

// timeEmptyPolls returns how long ten short polls take together. They must find nothing.
func timeEmptyPolls(t *testing.T, q *consumer.Queue) (total time.Duration) {
	t.Helper()
	for range 10 {
		total += timeEmptyPoll(t, q, time.Minute)
	}
	return total
}

func TestShortPollsStopWaitingOnceAReadIsKnownToHang(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.standard()
		s.wantNone(q, time.Second)

		defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
			session := m.GetStartPartitionSessionRequest().GetPartitionSession()
			return topicd.Fault{Drop: p.Path == topic && session != nil && session.GetPartitionId() == 0}
		})()
		s.control.Silence("StreamRead", topic)
		s.write(0, plain("a")...)

		// The silence, the probe and the next opening take up to 5 s each.
		if took := timeEmptyPolls(t, q); took > 16*time.Second {
			t.Errorf("the polls took %v", took)
		}
	})
}

// Too few messages arrive to show that the backlog is held up.
func TestShortPollsStopWaitingForATrickle(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.wantNone(q, time.Second)
		defer s.disturbReads(topicd.Fault{Delay: 4 * time.Second})()

		var took time.Duration
		s.write(0, message{body: "first", delay: 900})
		for range 7 {
			time.AfterFunc(3*time.Second, func() { s.write(0, message{body: "next", delay: 900}) })
			took = timeEmptyPoll(t, q, time.Minute)
		}
		if took > 500*time.Millisecond {
			t.Errorf("the last poll took %v", took)
		}
		testcheck.Elapse(10 * time.Second)
	})
}
