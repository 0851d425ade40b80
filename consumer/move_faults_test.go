package consumer_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// failCalls fails the calls for a topic whose method has a prefix.
func (s *stack) failCalls(method, path string) (mend func()) {
	return s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if strings.HasPrefix(p.Method, method) && p.Path == path {
			f.Status = unavailable
		}
		return f
	})
}

func TestMoveOutlastsAnOutageOfEachStep(t *testing.T) {
	for _, outage := range []struct{ method, path string }{{"StreamRead", topic}, {"Describe", dead}, {"StreamWrite", dead}} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			s.moving(t)
			q := s.c.Queue(oneReceive())
			s.write(0, plain("m")...)
			m := s.want(q, "m")["m"]
			s.hide(q, m, 0)

			mend := s.failCalls(outage.method, outage.path)
			s.wantNone(q, time.Second) // The move begins.
			testcheck.Elapse(time.Minute)
			s.wantCounts(q, 0, 1, 0)
			if err := q.Delete(t.Context(), []string{m.Handle})[0]; !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("%v: deleting a message that is being moved returned %v", outage, err)
			}

			mend()
			testcheck.Elapse(time.Minute)
			s.wantCounts(q, 0, 0, 0)
			if got := s.stored(t, dead); !slices.Equal(got, []string{"m"}) {
				t.Errorf("%v: the dead letters are %q", outage, got)
			}
		})
	}
}

// The next owner must find out what its predecessor has written, although the target has forgotten its sequence numbers
// and cannot be read at first.
func TestMoveInDoubtIsResolvedByTheNextOwner(t *testing.T) {
	for name, change := range map[string]func(*stack){
		"unchanged": func(*stack) {},
		"split":     func(s *stack) { testcheck.Must(s.t, s.control.Split(dead, 0)) },
		"deleted": func(s *stack) {
			_, err := ydb.AlterTopic(s.t.Context(), s.conn.Topics(), &Ydb_Topic.AlterTopicRequest{Path: dead, DropConsumers: []string{shared}})
			testcheck.Must(s.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.createSplitting(dead)
				q := s.c.Queue(oneReceive())
				s.write(0, plain("m")...)
				s.hide(q, s.want(q, "m")["m"], 0)
				acknowledge := s.control.HoldAcks(dead)
				s.wantNone(q, time.Second) // The move begins.

				s.control.ForgetProducers(dead, 0)
				s.restart()
				acknowledge()
				change(s)
				mend := s.failCalls("StreamRead", dead)
				q = s.c.Queue(oneReceive())
				s.wantNone(q, time.Minute)
				mend()
				s.wantNone(q, time.Minute)

				s.wantCounts(q, 0, 0, 0)
				target, err := ydb.Describe(t.Context(), s.conn.Topics(), ydb.DescribeRequest{Path: dead, Stats: true})
				testcheck.Must(t, err)
				copies := int64(0)
				for _, p := range target.Partitions {
					copies += p.End
				}
				if copies != 1 {
					t.Errorf("the target has %d copies", copies)
				}
			})
		})
	}
}

// resolveOnly makes the named move targets lead to the dead-letter topic, from the next consumer on. No other target exists.
func (s *stack) resolveOnly(names ...string) {
	s.options.Resolve = func(target uint64, _ string) (consumer.Destination, bool) {
		exists := slices.ContainsFunc(names, func(name string) bool { return consumer.TargetOf(name) == target })
		return consumer.Destination{Topic: dead, Consumer: shared}, exists
	}
}

// redriveEach moves the first messages of a queue, each to its own target. It waits for at most a second.
func (s *stack) redriveEach(q *consumer.Queue, targets ...string) (moved int, err error) {
	s.t.Helper()
	s.wantCounts(q, int64(len(targets)), 0, 0)

	picks := make([]lease.Pick, len(targets))
	for i, name := range targets {
		picks[i] = lease.Pick{Offset: int64(i), Target: consumer.TargetOf(name)}
	}

	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	return q.Edit(ctx, lease.Redrive, 0, picks)
}

func (s *stack) wantMoved(t *testing.T, want ...string) {
	t.Helper()
	if got := s.stored(t, dead); !slices.Equal(got, want) {
		t.Errorf("the target has %q, want %q", got, want)
	}
}

func TestRejectionOfAMoveSurvivesTheEndOfItsLoop(t *testing.T) {
	for name, tt := range map[string]struct {
		fifo bool
		lost topicd.Direction
		want []string
	}{
		"the append is lost":          {lost: topicd.FromClient, want: []string{"next"}},
		"its acknowledgement is lost": {lost: topicd.FromServer, fifo: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.resolveOnly("x")
				s.moving(t)
				s.onlyRaw()
				s.write(0, message{body: "rejected", group: "g", codec: codec.Gzip})
				s.write(0, grouped("g", "next")...)

				var begun atomic.Bool
				mend := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Path == dead {
						begun.Store(true)
					}
					isAppend := p.Method == "StreamWrite" && p.Path == journalPath()
					return topicd.Fault{Drop: begun.Load() && isAppend && p.Direction == tt.lost}
				})
				q := s.c.Queue(spec(tt.fifo))
				if _, err := s.redriveEach(q, "x", "x"); !errors.Is(err, consumer.ErrUnavailable) {
					t.Errorf("without a journal, the moves ended with %v", err)
				}
				s.wantMoved(t) // A later number would make the rejected move pass for written.

				mend()
				s.control.KillSessions(journalPath())
				testcheck.Elapse(40 * time.Second)
				s.wantMoved(t, tt.want...)
				s.wantCounts(q, int64(2-len(tt.want)), 0, 0)
			})
		})
	}
}

func TestMoveBehindTwoRejectionsIsCountedOnce(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.resolveOnly("x")
		s.moving(t)
		s.onlyRaw()
		s.write(0, grouped("g", "moved")...)
		s.write(0, message{body: "rejected", group: "g", codec: codec.Gzip})
		s.write(0, grouped("g", "without a target", "follower")...)

		if moved, err := s.redriveEach(s.fifo(), "x", "x", "missing", "x"); moved != 1 || err == nil {
			t.Errorf("moved %d messages, %v; want 1 and a rejection", moved, err)
		}
		s.wantMoved(t, "moved")
	})
}

func TestFollowerInDoubtIsNotMovedAfterAFailedSearch(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.resolveOnly("x", "y")
		s.moving(t)
		s.write(0, grouped("g", "first", "follower")...)

		mend := s.failCalls("StreamWrite", dead)
		if _, err := s.redriveEach(s.fifo(), "x", "y"); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("during an outage, the moves ended with %v", err)
		}
		s.resolveOnly("y")
		s.restart()
		mend()

		// The first description checks the target, and the second begins the search.
		var described atomic.Int32
		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if _, ok := p.Message.(*Ydb_Topic.DescribeTopicRequest); ok && p.Path == dead && described.Add(1) == 2 {
				f.Status = unavailable
			}
			return f
		})()
		s.want(s.fifo(), "first", "follower")
		s.wantMoved(t)
	})
}

// A write to the topic of a deleted queue can arrive until it is fenced. Only the mover's own producer proves that it has.
func TestUnwrittenMoveReturnsOnlyAfterAFence(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		q := s.c.Queue(oneReceive())
		s.write(0, plain("m")...)
		s.hide(q, s.want(q, "m")["m"], 0)

		var number atomic.Int64
		mend := s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			if messages := request.GetWriteRequest().GetMessages(); p.Path == dead && len(messages) > 0 {
				number.Store(messages[0].GetSeqNo())
				f.Drop = true
			}
			return f
		})
		s.wantNone(q, time.Second) // The move begins.
		s.restart()
		mend()

		other := s.options.Writers.Lanes(dead, "other")
		testcheck.Must(t, other.Write(t.Context(), []partition.Numbered{{Number: number.Load(), Record: s.record(message{body: "other"})}}))
		other.Close()
		_, err := ydb.AlterTopic(t.Context(), s.conn.Topics(), &Ydb_Topic.AlterTopicRequest{Path: dead, DropConsumers: []string{shared}})
		testcheck.Must(t, err)

		mend = s.failCalls("StreamWrite", dead)
		q = s.c.Queue(oneReceive())
		s.wantNone(q, time.Minute)
		mend()
		s.want(q, "m")
	})
}

// The target would skip a move whose sequence number was used before.
func TestMovesContinueAfterTheLossOfAJournal(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.resolveOnly("x")
		s.moving(t)

		for _, body := range []string{"a", "b"} {
			s.write(0, plain(body)...)
			_, err := startMove(t.Context(), s.c, s.standard(), consumer.TargetOf("x"), 1)
			testcheck.Must(t, err)
			testcheck.Elapse(2 * time.Second)
			s.restart()
			s.dropTopic(journalPath())
		}
		s.wantMoved(t, "a", "b")
	})
}

func TestCountWaitsForADeadLetterThatHasBegun(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		q := s.c.Queue(oneReceive())
		s.write(0, plain("m")...)
		s.hide(q, s.want(q, "m")["m"], 0)

		time.AfterFunc(10*time.Millisecond, s.control.HoldAcks(dead))
		s.wantNone(q, time.Millisecond) // The move begins.
		s.wantCounts(q, 0, 0, 0)
	})
}

// Two target queues are deleted when a batch of moves has reached only one of them. Only the messages that reached no
// partition of their target may return to the source.
func TestMovesInDoubtAreResolvedForEachTargetAndPartition(t *testing.T) {
	testcheck.InBothOrders(t, []string{dead, "/local/other"}, func(t *testing.T, paths []string) {
		bubble(t, 1, func(t *testing.T, s *stack) {
			reached, unreached := paths[0], paths[1]
			s.createSplittingWith(reached, 4)
			s.createTopic(unreached, 1)
			s.options.Resolve = func(target uint64, _ string) (consumer.Destination, bool) {
				topics := map[uint64]string{consumer.TargetOf(reached): reached, consumer.TargetOf(unreached): unreached}
				return consumer.Destination{Topic: topics[target], Consumer: shared}, true
			}
			s.restart()

			// The groups b and e belong to the last two of four partitions.
			for _, group := range []string{"b", "x", "e", "y"} {
				s.write(0, grouped(group, group)...)
			}
			mend := s.failCalls("StreamWrite", unreached)
			if _, err := s.redriveEach(s.standard(), reached, unreached, reached, unreached); !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("the moves ended with %v, want ErrUnavailable", err)
			}

			s.kill()
			mend()
			for _, path := range paths {
				_, err := ydb.AlterTopic(t.Context(), s.conn.Topics(), &Ydb_Topic.AlterTopicRequest{Path: path, DropConsumers: []string{shared}})
				testcheck.Must(t, err)
			}

			s.wantOnly(s.standard(), "x", "y")
			s.wantCounts(s.standard(), 0, 2, 0)
		})
	})
}

// Two groups each lose the target of their first message, and a third group is not affected.
func TestEachRejectedMoveStopsItsOwnGroup(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.resolveOnly("x")
		s.moving(t)
		for _, body := range []string{"a1", "b1", "c1", "b2", "a2", "c2"} {
			s.write(0, grouped(body[:1], body)...)
		}

		if moved, err := s.redriveEach(s.fifo(), "missing", "missing", "x", "x", "x", "x"); moved != 2 || err == nil {
			t.Errorf("moved %d messages, %v; want 2 and a rejection", moved, err)
		}
		s.wantMoved(t, "c1", "c2")
		s.wantOnly(s.fifo(), "a1", "a2", "b1", "b2")
	})
}
