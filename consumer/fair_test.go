package consumer_test

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// alike returns count messages of a standard queue with the same body and group.
func alike(body, group string, count int) []message {
	return slices.Repeat([]message{{body: body, group: group}}, count)
}

// makeNoisy gives a group 30 messages in flight for an hour, and leaves some more waiting. No other message may be visible.
func (s *stack) makeNoisy(q *consumer.Queue, partition int64, waiting int) {
	s.t.Helper()
	s.write(partition, alike("noisy", "importer", 30)...)
	s.receiveMany(q, 30)
	s.write(partition, alike("noisy", "importer", waiting)...)
}

// failTwice receives count messages twice, and leaves them visible.
func (s *stack) failTwice(q *consumer.Queue, count int) {
	s.t.Helper()
	for range 2 {
		s.releaseAll(q, s.receiveMany(q, count))
	}
}

// wantDeliveries receives single messages, and compares their numbers by body. A message with the body "poison" becomes
// visible again, one with the body "noisy" stays in flight, and the others are deleted.
func (s *stack) wantDeliveries(q *consumer.Queue, want map[string]int) {
	s.t.Helper()
	total := 0
	for _, count := range want {
		total += count
	}

	got := make(map[string]int)
	testcheck.Elapse(time.Second)
	for range total {
		m := s.receiveMany(q, 1)[0]
		body := string(m.Record.Data)
		got[body]++

		if body == "poison" {
			s.hide(q, m, 0)
		} else if body != "noisy" {
			s.delete(q, m)
		}
	}

	if !maps.Equal(got, want) {
		s.t.Errorf("the deliveries were %v, want %v", got, want)
	}
}

// beforeSplit runs test on a topic whose only partition can be split into the partitions 1 and 2.
func beforeSplit(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.dropTopic(topic)
		s.createSplitting(topic)
		test(t, s)
	})
}

func TestQuietGroupsGoBeforeANoisyParent(t *testing.T) {
	beforeSplit(t, func(t *testing.T, s *stack) {
		q := s.standard()
		s.makeNoisy(q, 0, 20)
		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(1, alike("quiet", "a", 5)...)
		s.write(2, alike("quiet", "b", 20)...)

		s.wantDeliveries(q, map[string]int{"quiet": 25})
		s.wantDeliveries(q, map[string]int{"noisy": 20})
	})
}

// The parent has more messages in flight, and the quiet messages move the round-robin to the partition that was just served.
func TestPartitionsOfANoisyGroupTakeTurns(t *testing.T) {
	beforeSplit(t, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, alike("abandoned", "importer", 40)...)
		s.receiveMany(q, 40)
		s.write(0, alike("old", "importer", 20)...)
		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(2, alike("noisy", "importer", 30)...)
		s.wantDeliveries(q, map[string]int{"noisy": 30})
		s.wantDeliveries(q, map[string]int{"old": 1})
		s.write(2, alike("new", "importer", 20)...)

		for range 3 {
			s.write(2, plain("quiet")...)
			s.wantDeliveries(q, map[string]int{"quiet": 1, "new": 1})
			s.write(1, plain("quiet")...)
			s.wantDeliveries(q, map[string]int{"quiet": 1, "old": 1})
		}
	})
}

func TestPoisonInAParentGetsAFifth(t *testing.T) {
	for name, open := range map[string]func(*stack) *consumer.Queue{"standard": (*stack).standard, "FIFO": (*stack).fifo} {
		t.Run(name, func(t *testing.T) {
			beforeSplit(t, func(t *testing.T, s *stack) {
				q := open(s)
				s.write(0, alike("poison", "bad", 1)...)
				s.failTwice(q, 1)
				testcheck.Must(t, s.control.Split(topic, 0))
				s.write(1, alike("healthy", "a", 10)...)
				s.write(2, alike("healthy", "b", 30)...)

				s.wantDeliveries(q, map[string]int{"healthy": 32, "poison": 8})
			})
		})
	}
}

// The noisy group's jobs never end, so each of its deliveries would cost a worker.
func TestRetriesBesideANoisyGroupGetTurns(t *testing.T) {
	bubble(t, 2, func(_ *testing.T, s *stack) {
		q := s.standard()
		s.write(0, message{body: "poison", group: "bad"}, message{body: "retry", group: "quiet"})
		first := s.receiveMany(q, 2)
		s.makeNoisy(q, 0, 100)

		// The poison message uses up its share of the partition's deliveries. The retry then waits behind it.
		s.hide(q, first[0], 0)
		s.wantDeliveries(q, map[string]int{"poison": 17, "noisy": 1})
		s.hide(q, first[1], 0)
		s.write(1, alike("healthy", "", 100)...)

		s.wantDeliveries(q, map[string]int{"healthy": 20, "poison": 5, "retry": 1})
	})
}

func TestDeadLetterBesideANoisyGroupIsMoved(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.moving(t)
		of := oneReceive()
		of.Settings.MaxReceiveCount = 30
		q := s.c.Queue(of)
		s.makeNoisy(q, 0, 100)
		s.write(0, alike("poison", "bad", 1)...)
		s.write(1, alike("healthy", "", 100)...)

		s.wantDeliveries(q, map[string]int{"healthy": 70, "poison": 30})

		testcheck.Elapse(time.Second)
		if got := s.stored(t, dead); !slices.Equal(got, []string{"poison"}) {
			t.Errorf("the dead-letter queue has %v, want the poison message", got)
		}
	})
}

// After an outage of the workers, the first success shows that the failed messages are healthy.
func TestFailingMessagesThatSucceedGetMoreTurns(t *testing.T) {
	bubble(t, 2, func(_ *testing.T, s *stack) {
		q := s.standard()
		s.write(1, alike("failed", "", 6)...)
		s.write(1, alike("poison", "", 1)...)
		s.failTwice(q, 7)
		s.write(0, alike("healthy", "", 100)...)

		s.wantDeliveries(q, map[string]int{"healthy": 4, "failed": 1})
		s.wantDeliveries(q, map[string]int{"healthy": 10, "failed": 5})

		// Sixteen failures in a row end that.
		s.wantDeliveries(q, map[string]int{"healthy": 32, "poison": 16})
		s.wantDeliveries(q, map[string]int{"healthy": 16, "poison": 4})
	})
}

func TestBatchIsFilledAfterTheQuietMessages(t *testing.T) {
	for _, visibility := range []time.Duration{time.Minute, 0} {
		t.Run(visibility.String(), func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, s *stack) {
				q := s.standard()
				s.makeNoisy(q, 0, 20)
				s.write(1, plain("last in the round-robin")...)
				s.wantDeliveries(q, map[string]int{"last in the round-robin": 1})
				s.write(0, plain("first")...)
				s.write(1, plain("second")...)
				testcheck.Elapse(time.Second)

				want := []string{"first", "second"}
				if visibility == 0 {
					want = []string{"first"} // A second request to its partition would repeat this message.
				}
				want = append(want, slices.Repeat([]string{"noisy"}, 10-len(want))...)

				if got := bodies(s.receiveFor(q, 0, visibility)); !slices.Equal(got, want) {
					t.Errorf("received %v, want %v", got, want)
				}
			})
		})
	}
}

// Several receives can see the same quiet message in a partition's status, but only one gets it.
func TestSimultaneousReceivesGetNoNoisyMessage(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.standard()
		s.makeNoisy(q, 0, 100)
		s.write(1, alike("quiet", "", 100)...)

		for range 5 {
			s.write(0, plain("quiet")...)
			testcheck.Elapse(time.Second)

			var workers sync.WaitGroup
			for range 20 {
				workers.Go(func() {
					if got := bodies(s.receiveMany(q, 1)); got[0] != "quiet" {
						t.Errorf("received %v, want a quiet message", got)
					}
				})
			}
			workers.Wait()
		}
	})
}
