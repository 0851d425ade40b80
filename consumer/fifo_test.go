package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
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

// The deduplication window matches the log before and after a restart, and forgets IDs after five
// minutes.
func TestReservations(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.fifo()
				first := s.sendTo(q, 0, message{body: "m", group: "g", deduplication: "d"})[0]
				if first.duplicate {
					t.Fatal("the first is a duplicate")
				}
				began := time.Now()
				offset := first.Offset
				if c := s.probe(q, "d", "g"); !c.duplicate || c.Offset != offset {
					t.Errorf("the second send: %+v", c)
				}
				s.delete(q, s.want(q, "m")["m"]) // deleting the message does not free its ID
				testcheck.Elapse(4 * time.Minute)
				restart(s)
				q = s.fifo()
				if c := s.probe(q, "d", "g"); !c.duplicate || c.Offset != offset {
					t.Errorf("after the restart: %+v", c)
				}
				testcheck.Elapse(5*time.Minute - time.Since(began) - time.Second)
				if c := s.probe(q, "d", "g"); !c.duplicate {
					t.Error("forgotten within the five minutes")
				}
				testcheck.Elapse(2 * time.Second)
				if s.probe(q, "d", "g").duplicate {
					t.Error("remembered beyond the five minutes")
				}
			})
		})
	}
}

// A failed send leaves no trace, and a send that waits for it proceeds.
func TestReservationWaitsForTheSendInFlight(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		m := message{body: "m", group: "g", deduplication: "d"}
		second := make(chan sendResult, 1)
		failAfterSecondSend := func(records []partition.Message) []partition.Result {
			go func() { second <- sendWith(t.Context(), q, s.writeTo(0), m)[0] }()
			testcheck.Elapse(time.Second)
			if len(second) > 0 {
				t.Fatalf("the second send did not wait: %+v", <-second)
			}
			return failWrite(records)
		}

		if c := sendWith(t.Context(), q, failAfterSecondSend, m)[0]; !errors.Is(c.Err, errWriteFailed) {
			t.Fatalf("the first send: %+v", c)
		}
		if c := <-second; c.Err != nil || c.duplicate {
			t.Fatalf("the send after the failed one: %+v", c)
		}
		if c := s.probe(q, "d", "g"); !c.duplicate {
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
				var offset int64
				loseResponse := func(records []partition.Message) []partition.Result {
					offset = s.writeTo(0)(records)[0].Offset
					return failWrite(records)
				}
				lost := sendWith(t.Context(), q, loseResponse, message{body: "m", group: "g", deduplication: "d"})[0]
				if !errors.Is(lost.Err, errWriteFailed) {
					t.Fatalf("the send with an unknown outcome: %+v", lost)
				}

				s.wantCounts(q, 1, 0, 0)
				if c := s.probe(q, "d", "g"); !c.duplicate || c.Offset != offset {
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
		perGroup.PerGroup = func() bool { return true }
		q := s.c.Queue(perGroup)
		batch := []message{{body: "m", group: "g", deduplication: "d"}, {body: "n", group: "h", deduplication: "d"}}
		writeOnlyFirst := func(records []partition.Message) []partition.Result {
			return append(s.writeTo(0)(records[:1]), failWrite(records[1:])...)
		}

		first := sendWith(t.Context(), q, writeOnlyFirst, batch...)
		if first[0].Err != nil || first[0].duplicate || !errors.Is(first[1].Err, errWriteFailed) {
			t.Fatalf("%+v; want the first stored and the second failed", first)
		}
		if !q.PrivateDeduplication() {
			t.Error("the server would take the two for one")
		}

		again := s.sendTo(q, 0, batch...)
		if !again[0].duplicate || again[1].duplicate {
			t.Errorf("%+v; want the first known", again)
		}
		s.want(q, "m", "n")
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
		failSlowly := func(records []partition.Message) []partition.Result {
			testcheck.Sleep(100 * time.Millisecond)
			return failWrite(records) // All IDs stay free.
		}
		send := func(order []int) {
			batch := make([]message, len(order))
			for i, n := range order {
				batch[i] = message{body: "m", group: "g", deduplication: fmt.Sprint("id", n)}
			}

			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			for _, r := range sendWith(ctx, q, failSlowly, batch...) {
				if !errors.Is(r.Err, errWriteFailed) {
					t.Errorf("sending %v: %+v", order, r)
				}
			}
		}

		rnd := rand.New(rand.NewPCG(1, 2))
		began := time.Now()
		var senders sync.WaitGroup
		const count = 30
		for range count {
			order := rnd.Perm(10)[:2+rnd.IntN(9)]
			senders.Go(func() { send(order) })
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
			testcheck.Elapse(2 * time.Millisecond)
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
				testcheck.Sleep(50 * time.Millisecond)
			}
		}()
		got = s.receive(q, 6*time.Second)
		if took := time.Since(began); len(got) < 4 || len(got) > 6 || took > 2300*time.Millisecond {
			t.Errorf("received %v after %v", bodies(got), took)
		}
		<-sent
	})
}
