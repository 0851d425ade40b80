package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// A receive that finds messages wakes the next two, which find none and wait again.
func TestWokenPollsKeepTheirOrder(t *testing.T) {
	for _, comeBack := range [][]int{{0, 1}, {1, 0}} {
		s := newShardPolls(2)
		s.watched = s.all()
		var polls []*poll
		for range 3 {
			p := &poll{polls: s, woken: make(chan struct{}, 1), arrival: s.arrivals.Add(1)}
			polls = append(polls, p)
			s.choose(p)
		}
		s.wake(2)
		for _, i := range comeBack {
			<-polls[i].woken
			s.choose(polls[i])
		}
		for i, p := range polls {
			s.wake(1)
			if len(p.woken) != 1 {
				t.Errorf("after coming back in the order %v, poll %d is passed over", comeBack, i)
			}
		}
	}
}

// The polls ask the shards before they wait, which takes longer for some than for others.
func TestPollsWaitInTheirOrderOfArrival(t *testing.T) {
	for _, waitOrder := range [][]int{{0, 1, 2, 3, 4}, {4, 3, 2, 1, 0}, {0, 4, 2, 1, 3}, {1, 0, 4, 3, 2}} {
		s := newShardPolls(2)
		polls := make([]*poll, len(waitOrder))
		for i := range polls {
			polls[i] = &poll{polls: s, woken: make(chan struct{}, 1), arrival: s.arrivals.Add(1)}
		}

		s.watched = s.all()
		for _, i := range waitOrder {
			s.choose(polls[i])
		}

		for i, p := range polls {
			s.wake(1)
			if len(p.woken) != 1 {
				t.Errorf("the polls began to wait in the order %v: poll %d is passed over, want it woken next", waitOrder, i)
			}
		}
	}
}

// The shard is the only one with messages, and it responds to everything that needs no journal.
func TestOverdueReceiveStallsItsShard(t *testing.T) {
	for _, usual := range []time.Duration{time.Millisecond, 150 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			s := newShardPolls(2)
			s.watched = 1 << 1
			p := &poll{polls: s, woken: make(chan struct{}, 1)}
			found := &outcome{received: make([]consumer.Received, 1)}
			receive := func(took time.Duration) {
				r := s.beginReceive(0)
				testcheck.Sleep(took)
				s.asked(0, r, found, 0)
			}
			for range 20 {
				receive(usual)
			}
			receive(5 * time.Second) // a failover

			hanging := s.beginReceive(0)
			testcheck.Sleep(2 * usual)
			if _, ok := s.choose(p); !ok {
				t.Errorf("a shard that usually takes %v is skipped after twice that", usual)
			}
			testcheck.Sleep(usual + 2*stallTime)
			s.beginProbe(0)
			s.probed(0, true, 0)
			s.asked(0, s.beginReceive(0), &outcome{}, 0)
			s.unwatch(0, true)
			if _, ok := s.choose(p); ok {
				t.Fatalf("a shard that usually takes %v is asked despite an overdue receive", usual)
			}

			s.asked(0, hanging, found, 0)
			if len(p.woken) != 1 {
				t.Error("the end of the overdue receive woke no poll")
			}
			if _, ok := s.choose(p); !ok {
				t.Error("the shard is still skipped")
			}
		})
	}
}
