package consumer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// These tests have five generations of partitions: 0 splits into 1 and 2, 1 into 3 and 4, 3 into 5 and 6, and 5 into
// 7 and 8. Only one ancestor has messages, and a walk over the relatives must not end at an empty one.
const youngest = 7

// eachDistantAncestor runs test for the grandparent of the youngest partition, and for each earlier ancestor. That
// ancestor is active until test calls splitRest.
func eachDistantAncestor(t *testing.T, test func(t *testing.T, s *stack, ancestor int64, splitRest func())) {
	t.Helper()
	ancestors := []int64{0, 1, 3, 5}
	for i, ancestor := range ancestors[:3] {
		t.Run(fmt.Sprint("ancestor ", ancestor), func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				split := func(parents []int64) {
					for _, id := range parents {
						testcheck.Must(t, s.control.Split(topic, id))
					}
				}
				split(ancestors[:i])
				test(t, s, ancestor, func() { split(ancestors[i:]) })
			})
		})
	}
}

func TestGroupsAndCommitsWaitForADistantAncestor(t *testing.T) {
	eachDistantAncestor(t, func(_ *testing.T, s *stack, ancestor int64, splitRest func()) {
		s.write(ancestor, slices.Concat(grouped("g", "g1"), grouped("h", "h1"))...)
		q := s.fifo()
		first := s.want(q, "g1", "h1")

		splitRest()
		s.write(youngest, slices.Concat(grouped("free", "free"), grouped("g", "g2"))...)
		s.write(youngest+1, grouped("h", "h2")...)
		s.delete(q, s.want(q, "free")["free"])
		s.wantNone(q, 5*time.Second)

		s.crash()
		q = s.fifo()
		s.wantNone(q, 5*time.Second)
		s.delete(q, first["h1"])
		s.delete(q, s.want(q, "h2")["h2"])
		s.wantNone(q, 5*time.Second)
		committed := make([]int64, youngest+2)
		s.wantCommitted(committed...)

		s.delete(q, first["g1"])
		s.delete(q, s.want(q, "g2")["g2"])
		testcheck.Elapse(10 * time.Second)
		committed[ancestor] = 2
		committed[youngest] = 2
		committed[youngest+1] = 1
		s.wantCommitted(committed...)
	})
}

func TestIDOfADistantAncestorCountsUntilAPurge(t *testing.T) {
	for name, interrupt := range goOnWith {
		t.Run(name, func(t *testing.T) {
			eachDistantAncestor(t, func(t *testing.T, s *stack, ancestor int64, splitRest func()) {
				s.write(ancestor, hidden("original", "g"))
				q := s.perGroup()
				s.delete(q, s.want(q, "original")["original"])
				testcheck.Elapse(2 * time.Second) // The ancestor is committed.

				interrupt(s)
				splitRest()
				s.write(youngest, hidden("copy", "g"), message{body: "next", group: "g"})
				q = s.perGroup()
				s.delete(q, s.want(q, "next")["next"])

				testcheck.Must(t, q.PurgeTo(t.Context(), nil))
				interrupt(s)
				q = s.perGroup()
				s.write(youngest, hidden("new", "g"))
				s.want(q, "new")
			})
		})
	}
}

func TestSearchReachesADistantAncestor(t *testing.T) {
	eachDistantAncestor(t, func(t *testing.T, s *stack, ancestor int64, splitRest func()) {
		written := time.Now().UnixMilli()
		s.write(ancestor, plain("old")...)
		testcheck.Elapse(time.Minute)
		splitRest()
		s.write(youngest, plain("new")...)

		if got, err := s.c.Reach(t.Context(), spec(false)); got != written || err != nil {
			t.Errorf("searches reach back to %d (%v), want %d", got, err, written)
		}
		s.wantPeek(spec(false), consumer.PeekRequest{}, "old", "new")
	})
}
