package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// fifoWithOneReceive is oneReceive for a FIFO queue.
func fifoWithOneReceive() consumer.Spec {
	of := oneReceive()
	of.FIFO = true
	return of
}

// fail receives messages with a short poll and a visibility timeout of 0, and checks their bodies.
func (s *stack) fail(q *consumer.Queue, want ...string) {
	s.t.Helper()
	got, err := q.Receive(s.t.Context(), consumer.ReceiveRequest{Max: max(1, len(want))})
	if err != nil || !slices.Equal(bodies(got), want) {
		s.t.Fatalf("received %q, %v; want %q", bodies(got), err, want)
	}
}

// farFromTheServer runs test with a server that responds after latency, and has the queue's topic and a dead-letter topic.
func farFromTheServer(t *testing.T, latency time.Duration, test func(t *testing.T, s *stack)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		s := openWith(t, topicd.Options{FS: vfs.NewCrashableMem(), Latency: latency}, m.apply)
		defer s.close()
		s.createTopic(topic, 1)
		s.createTopic(dead, 1)
		test(t, s)
	})
}

// Neither the next delivery nor the next dead letter of a group overtakes a rejected one.
func TestRejectedDeadLetterKeepsItsGroupInOrder(t *testing.T) {
	for name, reject := range map[string]func(*stack){
		"an unsupported codec": (*stack).onlyRaw,
		"a deleted queue":      func(s *stack) { s.dropTopic(dead) },
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, restart %t", name, restart), func(t *testing.T) {
				bubble(t, 1, func(t *testing.T, s *stack) {
					s.moving(t)
					s.write(0, message{body: "1", group: "g", codec: codec.Gzip})
					s.write(0, message{body: "2", group: "g"}, message{body: "3", group: "g"})
					reject(s)

					q := s.c.Queue(fifoWithOneReceive())
					for range 2 {
						s.fail(q, "1", "2")
						s.wantNone(q, 10*time.Second)
						if restart {
							s.restart()
							q = s.c.Queue(fifoWithOneReceive())
						}
						testcheck.Elapse(time.Minute)
					}

					if got := bodies(s.receive(q, 0)); !slices.Equal(got, []string{"1", "2", "3"}) {
						t.Errorf("received %q, want the whole group in order", got)
					}
				})
			})
		}
	}
}

// While a message's target is unavailable, its group waits, also after a restart. Other groups flow, and short polls stop waiting.
func TestGroupWaitsForItsMoves(t *testing.T) {
	for name, begin := range map[string]func(*stack, *consumer.Queue){
		"a dead letter": func(s *stack, q *consumer.Queue) {
			s.fail(q, "1")
			s.fail(q)
		},
		"a move task": func(s *stack, q *consumer.Queue) {
			ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
			defer cancel()
			if moved, err := startMove(ctx, s.c, q, consumer.TargetOf("x"), 1); err == nil {
				s.t.Fatalf("moved %d messages to an unavailable target", moved)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.options.Resolve = resolveToDead
				s.moving(t)
				s.write(0, message{body: "1", group: "g"}, message{body: "2", group: "g"})
				mend := s.failCalls("StreamWrite", dead)
				q := s.c.Queue(fifoWithOneReceive())
				begin(s, q)

				began := time.Now()
				s.fail(q)
				if took := time.Since(began); took > time.Second {
					t.Errorf("a later short poll took %v, want no wait for the target", took)
				}

				s.restart()
				q = s.c.Queue(fifoWithOneReceive())
				s.write(0, message{body: "other", group: "h"})
				s.delete(q, s.want(q, "other")["other"])
				s.wantNone(q, 10*time.Second)

				mend()
				s.want(q, "2")
			})
		})
	}
}

func resolveToDead(uint64, string) (consumer.Destination, bool) {
	return consumer.Destination{Topic: dead, Consumer: shared}, true
}

func TestShortPollReturnsTheMessageBehindADeadLetter(t *testing.T) {
	for _, latency := range []time.Duration{0, roundTrip, 10 * roundTrip} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("latency %v, restart %t", latency, restart), func(t *testing.T) {
				farFromTheServer(t, latency, func(_ *testing.T, s *stack) {
					s.write(0, message{body: "1", group: "g"}, message{body: "2", group: "g"}, message{body: "3", group: "g"})
					for _, body := range []string{"1", "2", "3"} {
						if restart {
							s.restart()
						}
						s.fail(s.c.Queue(fifoWithOneReceive()), body)
					}
				})
			})
		}
	}
}

// A group waits for one journal append and one write per batch of dead letters. The check of the target, a new write session
// and a reread of the bodies would each add a round trip or more.
func TestBatchOfDeadLettersTakesTwoRoundTrips(t *testing.T) {
	const batches, size = 6, 10
	farFromTheServer(t, roundTrip, func(t *testing.T, s *stack) {
		all := numbered("m", batches*size)
		for _, body := range all {
			s.write(0, message{body: body, group: "g"})
		}

		q := s.c.Queue(fifoWithOneReceive())
		for i := range batches {
			began := time.Now()
			s.fail(q, all[i*size:(i+1)*size]...)
			if took := time.Since(began); i > 1 && took > 3*roundTrip {
				t.Errorf("batch %d took %v, want two round trips for the dead letters and one for the receive", i, took)
			}
		}
	})
}

// The rest of a group stays behind a rejected message, even if the owner stops before it has reached those moves.
func TestLaterBatchStaysBehindARejectionAfterARestart(t *testing.T) {
	const later = 2 * consumer.MoveRereads
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.options.Resolve = resolveToDead
		s.options.BodyCacheBytes = 1
		s.moving(t)
		s.onlyRaw()
		s.write(0, message{body: "other", group: "b"})
		s.write(0, message{body: "zipped", group: "a", codec: codec.Gzip})
		s.write(0, slices.Repeat([]message{{body: "follower", group: "a"}}, later)...)
		var picks []lease.Pick
		for offset := range int64(later + 2) {
			picks = append(picks, lease.Pick{Offset: offset, Target: consumer.TargetOf("x")})
		}
		picks = append(picks[1:], picks[0]) // The other group's move is in the last batch.
		q := s.c.Queue(spec(true))
		s.wantCounts(q, later+2, 0, 0)
		testcheck.Elapse(5 * time.Second)

		// The moves are journaled, and wait for their target.
		mend := s.failCalls("StreamWrite", dead)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if moved, err := q.Edit(ctx, lease.Redrive, 0, picks); err == nil {
			t.Fatalf("moved %d messages to an unavailable target", moved)
		}

		// The rejection of the first batch is the last append before the crash.
		s.control.HoldAcks(journalPath())
		mend()
		testcheck.Elapse(4 * time.Second)
		s.crash()
		s.options.Resolve = resolveToDead
		s.restart()

		q = s.c.Queue(spec(true))
		s.wantNone(q, 10*time.Second)
		if got := s.stored(t, dead); !slices.Equal(got, []string{"other"}) {
			t.Errorf("moved %q, want only the other group", got)
		}
		s.wantCounts(q, later, 1, 0)
	})
}
