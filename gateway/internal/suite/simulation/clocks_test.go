package simulation_test

import (
	"context"
	"math/rand/v2"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
)

// The topic server's clock has a constant offset from the history's time. Each gateway's clock has an error relative to the
// server's, which changes while there are faults. The consumer's simulation has gateways that are far behind, and sets
// the server's clock.

const hitClockSet = "set a gateway's clock"

const fiveDays = 5 * 24 * time.Hour

// simServerOffset returns the offset of the server's clock.
func simServerOffset(seed uint64) time.Duration {
	return []time.Duration{900 * time.Millisecond, -fiveDays, fiveDays}[seed%3]
}

// misadjust gives a gateway's clock a random error.
func (w *simulation) misadjust(name string, wall *testfault.Clock, rnd *rand.Rand) {
	const ms = time.Millisecond
	errors := []time.Duration{0, 10 * ms, -10 * ms, 900 * ms, -900 * ms, time.Hour, fiveDays}
	ahead := errors[rnd.IntN(len(errors))]

	w.h.note("the clock of %s is %v ahead", name, ahead)
	wall.Set(w.h.serverClock.Offset() + ahead)
}

// startWithClock starts a gateway with a wrong clock, and records its error while the gateway lives.
func (w *simulation) startWithClock(name string) *teststack.FleetMember {
	wall := new(testfault.Clock)
	w.misadjust(name, wall, w.clocks)
	c := &clock.Clock{Wall: wall.Now, Remote: true}

	w.Clock = c
	m := w.StartWithTasks(name)
	m.WallClock = wall

	go w.h.clockErrors.Watch(w.T.Context(), func() (time.Duration, bool) {
		return c.Now().Sub(w.h.serverClock.Now()), !c.Unverified() && !m.Dead.Load()
	})
	return m
}

// setClocks sets the clock of a gateway every few seconds while there are faults.
func (w *simulation) setClocks(ctx context.Context, rnd *rand.Rand) {
	for teststack.Sleep(ctx, time.Duration(rnd.Int64N(int64(10*time.Second)))) {
		if !w.faulty.Load() {
			continue
		}

		m, over := w.pick(rnd)
		w.misadjust(m.Name, m.WallClock, rnd)
		w.hit(hitClockSet, 1)
		over()
	}
}

// mayEndEarly returns by how much a lease in a period may end early.
func (h *history) mayEndEarly(from, to time.Time) time.Duration {
	spread := h.clockErrors.Spread(from, to)
	if !clockBehind.covers(spread > 0) {
		return 0
	}
	return spread + time.Millisecond
}

// checkClocks checks that no gateway has run by a time that was far ahead of the server's. A measurement cannot
// prove an error that is smaller than the duration of its write.
func (w *simulation) checkClocks() {
	if _, ahead := w.h.clockErrors.Range(w.h.began, time.Now()); ahead > time.Second {
		w.T.Errorf("a gateway was %v ahead of the server%s", ahead, w.h.story())
	}
}
