package turns

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// silentReads requests turns for numbered topics from a Budget for two reads, and records what it asks of the readers.
type silentReads struct {
	*Budget
	withCanaries bool

	turns     []*Turn
	canaries  chan int
	cancelled chan int
}

func newSilentReads(withCanaries bool) *silentReads {
	return &silentReads{Budget: New(32), withCanaries: withCanaries, canaries: make(chan int, 100), cancelled: make(chan int, 100)}
}

// request requests a turn for each topic. The pauses fix the order in which the turns expire.
func (s *silentReads) request(topics ...int) (last *Turn) {
	for _, topic := range topics {
		read := Read{Topic: strconv.Itoa(topic), Bytes: 16, Cancel: func() { s.cancelled <- topic }}
		if s.withCanaries {
			read.Canary = func() { s.canaries <- topic }
		}

		last = s.Request(read, func() {})
		s.turns = append(s.turns, last)
		testcheck.Sleep(time.Millisecond)
	}
	return last
}

// wantCalls checks for which topics a hook was called since the last check.
func wantCalls(t *testing.T, calls chan int, want ...int) {
	t.Helper()
	var got []int
	for range len(calls) {
		got = append(got, <-calls)
	}

	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the hook was called for %v, want %v", got, want)
	}
}

func respond(turn *Turn) {
	turn.Responded(turn.Bytes())
	turn.End()
}

func TestNewestOverdueReadMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(false)
		s.request(0, 1, 2, 3)
		testcheck.Sleep(10 * Timeout)
		wantCalls(t, s.cancelled) // Nobody needs the room.

		s.request(4, 5)
		wantCalls(t, s.cancelled, 2, 3)
		wantUsed(t, s.Budget, 32)

		respond(s.turns[4])
		respond(s.turns[5])
		s.request(2, 3)
		wantUsed(t, s.Budget, 16) // Both are suspect now.
	})
}

// fail lets a read of each topic end without a response.
func (s *silentReads) fail(topics ...int) {
	for _, topic := range topics {
		turn := s.request(topic)
		testcheck.Sleep(Timeout)
		turn.End()
	}
}

func TestSuspectsLeaveHalfOfTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(false)
		s.fail(0, 1)

		first := s.request(0)
		second := s.request(1)
		healthy := s.request(2)
		if !first.Admitted() || second.Admitted() || !healthy.Admitted() {
			t.Fatalf("admitted: %v, %v, %v; want all but the second", first.Admitted(), second.Admitted(), healthy.Admitted())
		}

		respond(healthy)
		testcheck.Sleep(Timeout)
		respond(first)
		if !second.Admitted() || !s.request(0).Admitted() {
			t.Error("a partition is still suspect after a late response")
		}
	})
}

func TestFirstRetryPassesPartitionsThatKeepFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(false)
		s.fail(0, 0, 1, 1, 2)

		failing := s.request(0, 1)
		retry := s.request(2)
		testcheck.Sleep(Timeout)
		if !retry.Admitted() || failing.Admitted() {
			t.Fatalf("admitted: %v and %v, want only the first retry", retry.Admitted(), failing.Admitted())
		}

		respond(retry)
		if !failing.Admitted() {
			t.Error("the other partition gets no turn")
		}
	})
}

func TestFirstRetriesDoNotStarveAnEarlierSuspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(false)
		s.fail(0, 0, 1, 1, 2, 3, 4)

		recovered := s.request(0, 1)
		s.request(2)
		next := s.request(3)
		s.request(4)
		testcheck.Elapse(2 * Timeout)
		if !recovered.Admitted() || next.Admitted() {
			t.Fatalf("admitted: %v and %v, want only the earlier request", recovered.Admitted(), next.Admitted())
		}

		respond(recovered)
		if !next.Admitted() {
			t.Error("the next first retry gets no turn")
		}
	})
}

func TestSlowReadsDoNotCancelEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(false)
		s.request(0, 1, 2, 3)
		testcheck.Sleep(2 * Timeout)
		respond(s.turns[0])
		s.request(4)
		testcheck.Sleep(Timeout)

		again := s.request(0)
		if again.Admitted() {
			t.Error("a slow read has replaced another")
		}

		// The others hang after all, because no further response comes.
		testcheck.Sleep(Timeout + time.Second)
		wantCalls(t, s.cancelled, 4)
		wantUsed(t, s.Budget, 16)
	})
}

func TestOnlyPartitionsThatRespondTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(true)
		s.request(0, 1, 2, 3, 4, 5)
		wantCalls(t, s.canaries)

		testcheck.Sleep(Timeout)
		wantCalls(t, s.canaries, 2, 3, 4, 5)
		wantUsed(t, s.Budget, 0)

		s.turns[3].CanaryEnded(true)
		wantUsed(t, s.Budget, 16)
		respond(s.turns[3])
		respond(s.request(3))
		s.request(6)
		wantCalls(t, s.canaries, 6)

		// After a failure, only the read itself can tell.
		s.turns[4].CanaryEnded(false)
		s.turns[5].CanaryEnded(false)
		wantUsed(t, s.Budget, 16)
	})
}

func TestSilentCanaryIsNoDelayByOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSilentReads(true)
		s.request(0, 1, 2)
		for i, want := range []bool{true, false} {
			testcheck.Sleep(Timeout)
			if got := s.IsDelayed("2", 0); got != want {
				t.Errorf("after %d timeouts: got %v, want %v", i+1, got, want)
			}
		}
	})
}

func TestFirstReadsExpireSoonerWhileOnlyLargeReadsHang(t *testing.T) {
	for name, c := range map[string]struct {
		prepare      func(*silentReads)
		canary, want time.Duration
	}{
		"a fast canary":      {func(*silentReads) {}, 0, minTimeout},
		"a slow canary":      {func(*silentReads) {}, 500 * time.Millisecond, 2 * time.Second},
		"a late response":    {func(s *silentReads) { respond(s.turns[0]) }, 0, Timeout},
		"a known partition":  {func(s *silentReads) { s.passCanary(2, 0).Responded(0) }, 0, Timeout},
		"a later, new cause": {(*silentReads).endAll, 0, Timeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSilentReads(true)
				s.request(0)
				testcheck.Sleep(Timeout)
				s.passCanary(1, 0)
				wantExpiry(t, s.Budget, Timeout)

				c.prepare(s)
				s.passCanary(3, 0)
				testcheck.Sleep(Timeout + time.Second)

				s.passCanary(2, c.canary)
				wantExpiry(t, s.Budget, c.want)
			})
		})
	}
}

// passCanary requests a turn whose canary read responds after some time.
func (s *silentReads) passCanary(topic int, after time.Duration) *Turn {
	turn := s.request(topic)
	testcheck.Sleep(after)
	turn.CanaryEnded(true)
	return turn
}

func (s *silentReads) endAll() {
	for _, turn := range s.turns {
		turn.End()
	}
}

// wantExpiry checks when the only admitted turn expires.
func wantExpiry(t *testing.T, b *Budget, after time.Duration) {
	t.Helper()
	const margin = 10 * time.Millisecond

	testcheck.Sleep(after - margin)
	wantUsed(t, b, 16)

	testcheck.Sleep(2 * margin)
	wantUsed(t, b, 0)
}
