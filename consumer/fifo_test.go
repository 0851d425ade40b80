package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
)

func grouped(group string, bodies ...string) []message {
	list := make([]message, len(bodies))
	for i, b := range bodies {
		list[i] = message{body: b, group: group, deduplication: group + b}
	}
	return list
}

// A group is delivered in order, to one receive at a time, across expired leases, releases and
// restarts.
func TestFIFOOrder(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, append(grouped("g", "1", "2", "3"), grouped("h", "x")...)...)
				q := s.fifo()
				one, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute, Wait: time.Second})
				if err != nil || !slices.Equal(bodies(one), []string{"1"}) {
					t.Fatalf("received %v, %v", bodies(one), err)
				}
				if got := s.receive(q, 0); !slices.Equal(bodies(got), []string{"x"}) {
					t.Fatalf("received %v while the group is out", bodies(got))
				}
				restart(s)
				q = s.fifo()
				s.wantNone(q, 30*time.Second)
				all := s.receive(q, time.Minute)
				if got := bodies(all); !slices.Equal(got, []string{"1", "2", "3"}) && !slices.Equal(got, []string{"1", "2", "3", "x"}) {
					t.Fatalf("received %v after the lease ended", got)
				}
				if err := q.Delete(t.Context(), []string{one[0].Handle})[0]; !errors.Is(err, consumer.ErrExpired) {
					t.Errorf("deleting with the ended lease: %v", err)
				}
				s.hide(q, all[0], 0)
				s.hide(q, all[2], 0)
				if got := bodies(s.receive(q, 0)); len(got) == 0 || got[0] != "1" || slices.Contains(got, "3") {
					t.Errorf("received %v with 2 in flight", got)
				}
			})
		})
	}
}

func reservation(t *testing.T, q *consumer.Queue, id string) consumer.Reservation {
	t.Helper()
	reservations, err := q.Reserve(t.Context(), []consumer.DeduplicationID{{ID: id, Group: "g"}})
	if err != nil {
		t.Fatalf("reserving %s: %v", id, err)
	}
	return reservations[0]
}

func settle(q *consumer.Queue, c consumer.Reservation, offset int64, err error) {
	q.Complete([]consumer.Reservation{c}, []consumer.Written{{Offset: offset, Err: err}})
}

// The deduplication window matches the log before and after a restart, and forgets IDs after five
// minutes.
func TestReservations(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.fifo()
				c := reservation(t, q, "d")
				if c.Duplicate {
					t.Fatal("the first is a duplicate")
				}
				began := time.Now()
				offset := s.write(0, message{body: "m", group: "g", deduplication: "d"})
				settle(q, c, offset, nil)
				if c := reservation(t, q, "d"); !c.Duplicate || c.Offset != offset {
					t.Errorf("the second reservation: %+v", c)
				}
				s.delete(q, s.want(q, "m")["m"]) // deleting the message does not free its ID
				after(t, 4*time.Minute)
				restart(s)
				q = s.fifo()
				if c := reservation(t, q, "d"); !c.Duplicate || c.Offset != offset {
					t.Errorf("after the restart: %+v", c)
				}
				after(t, 5*time.Minute-time.Since(began)-time.Second)
				if c := reservation(t, q, "d"); !c.Duplicate {
					t.Error("forgotten within the five minutes")
				}
				after(t, 2*time.Second)
				c = reservation(t, q, "d")
				if c.Duplicate {
					t.Error("remembered beyond the five minutes")
				}
				settle(q, c, -1, consumer.ErrUnavailable)
			})
		})
	}
}

// A failed send leaves no trace, and a send that waits for it proceeds.
func TestReservationWaitsForTheSendInFlight(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		first := reservation(t, q, "d")
		second := make(chan consumer.Reservation, 1)
		go func() { second <- reservation(t, q, "d") }()
		synctest.Wait()
		select {
		case c := <-second:
			t.Fatalf("the second reservation did not wait: %+v", c)
		default:
		}
		settle(q, first, -1, consumer.ErrUnavailable)
		c := <-second
		if c.Duplicate {
			t.Fatal("the failed send counts")
		}
		offset := s.write(0, message{body: "m", group: "g", deduplication: "d"})
		settle(q, c, offset, nil)
		if c := reservation(t, q, "d"); !c.Duplicate {
			t.Error("the send that succeeded does not count")
		}
	})
}

// The ID of a send with an unknown outcome is known once its message is loaded. If the message was
// stored twice, it is delivered once.
func TestUnknownSendIsFound(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.fifo()
				c := reservation(t, q, "d")
				offset := s.write(0, message{body: "m", group: "g", deduplication: "d"})
				settle(q, c, -1, consumer.ErrUnavailable)
				s.wantCounts(q, 1, 0, 0)
				if c := reservation(t, q, "d"); !c.Duplicate || c.Offset != offset {
					t.Errorf("the repeat: %+v", c)
				}
				s.write(0, message{body: "again", group: "g", deduplication: "d", private: true})
				restart(s)
				q = s.fifo()
				s.delete(q, s.want(q, "m")["m"])
				s.wantNone(q, 10*time.Minute)
				s.wantCounts(q, 0, 0, 0)
			})
		})
	}
}

// The deduplication scope decides whether equal IDs in two groups are duplicates.
func TestReservationScope(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		perGroup := spec(true)
		perGroup.Settings.DeduplicationPerGroup = true
		q := s.c.Queue(perGroup)
		ids := []consumer.DeduplicationID{{ID: "d", Group: "g"}, {ID: "d", Group: "h"}}
		reservations, err := q.Reserve(t.Context(), ids)
		if err != nil || reservations[0].Duplicate || reservations[1].Duplicate {
			t.Fatalf("%+v, %v", reservations, err)
		}
		if !q.PrivateDeduplication() {
			t.Error("the server would take the two for one")
		}
		first := s.write(0, message{body: "m", group: "g", deduplication: "d"})
		q.Complete(reservations, []consumer.Written{{Offset: first}, {Offset: -1, Err: consumer.ErrUnavailable}})
		again, err := q.Reserve(t.Context(), ids)
		if err != nil || !again[0].Duplicate || again[1].Duplicate {
			t.Errorf("%+v, %v; want the first known", again, err)
		}
		q.Complete(again, []consumer.Written{{}, {Offset: -1, Err: consumer.ErrUnavailable}})
	})
}

// The first receive returns every message that this process saw acknowledged, as far as they fit,
// because receiving part of a group blocks the rest.
func TestFIFOReceiveIncludesRecentSends(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.fifo()
		s.wantNone(q, 0)
		for round := range 300 {
			want := numbered(fmt.Sprintf("%d-", round), 4)
			for _, body := range want {
				s.write(int64(round%2), grouped("g", body)...)
			}
			got := s.receive(q, 0)
			if !slices.Equal(bodies(got), want) {
				t.Fatalf("round %d: received %v, want %v", round, bodies(got), want)
			}
			s.delete(q, got...)
		}
	})
}

// Senders that reserve the same IDs in different orders do not wait for each other: all are
// served in turn, however many there are.
func TestReservationsInDifferentOrders(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		reservation := func(order []int) {
			ids := make([]consumer.DeduplicationID, len(order))
			for i, n := range order {
				ids[i] = consumer.DeduplicationID{ID: fmt.Sprint("id", n), Group: "g"}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			reservations, err := q.Reserve(ctx, ids)
			if err != nil {
				t.Errorf("reserving %v: %v", order, err)
				return
			}
			after := time.NewTimer(100 * time.Millisecond) // the send
			<-after.C
			written := make([]consumer.Written, len(reservations))
			for i := range written {
				written[i].Err = errors.New("not sent") // so that all IDs stay free
			}
			q.Complete(reservations, written)
		}
		rnd := rand.New(rand.NewPCG(1, 2))
		began := time.Now()
		var senders sync.WaitGroup
		const count = 30
		for range count {
			order := rnd.Perm(10)[:2+rnd.IntN(9)]
			senders.Go(func() { reservation(order) })
		}
		senders.Wait()
		if took := time.Since(began); took > (count+1)*100*time.Millisecond {
			t.Errorf("%d sends of 100 ms took %v", count, took)
		}
	})
}

// A long poll that wakes when the queue's delay ends gets all messages of the group that were sent
// close together.
func TestDelayedGroupIsDeliveredTogether(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		delayed := spec(true)
		delayed.Settings.Delay = 2 * time.Second
		q := s.c.Queue(delayed)
		s.wantCounts(q, 0, 0, 0)
		began := time.Now()
		for i := range 5 {
			s.write(0, grouped("g", fmt.Sprint(i))...)
			after(t, 2*time.Millisecond)
		}
		got := s.receive(q, 6*time.Second)
		if took := time.Since(began); len(got) != 5 || took < 2*time.Second || took > 2050*time.Millisecond {
			t.Errorf("received %v after %v", bodies(got), took)
		}
		s.delete(q, got...)
		// If the run never ends, a poll gets the messages that are due after a short wait.
		began = time.Now()
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			for i := range 100 {
				s.write(0, grouped("h", fmt.Sprint(i))...)
				<-time.After(50 * time.Millisecond)
			}
		}()
		got = s.receive(q, 6*time.Second)
		if took := time.Since(began); len(got) < 4 || len(got) > 6 || took > 2300*time.Millisecond {
			t.Errorf("received %v after %v", bodies(got), took)
		}
		<-sent
	})
}
