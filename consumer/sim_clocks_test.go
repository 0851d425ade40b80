package consumer_test

import (
	"context"
	"math/rand/v2"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testfault"
)

// The topic server's clock has a constant offset from the history's time. Each gateway's clock has an error relative to the
// server's, which a fault can change. sim_clock_steps_test.go sets the server's clock too.

// setClock is the fault that changes a gateway's error.
const setClock = "set a gateway's clock"

// clockPlan says how wrong the clocks of a seed are.
type clockPlan struct {
	server time.Duration
	errors []time.Duration // of the gateways; none if all processes share one clock
}

func newClockPlan(rnd *rand.Rand) clockPlan {
	const ms, day = time.Millisecond, 24 * time.Hour
	errors := []time.Duration{0, 10 * ms, -10 * ms, 900 * ms, -900 * ms, time.Hour, 5 * day}
	switch rnd.IntN(4) {
	case 0:
		return clockPlan{}
	case 1: // Only these seeds have gateways that are far behind, because those weaken the checks of leases and expiry.
		errors = append(errors, -10*time.Second, -time.Hour)
	}

	offsets := []time.Duration{900 * ms, -900 * ms, 5 * day, -5 * day}
	return clockPlan{server: offsets[rnd.IntN(len(offsets))], errors: errors}
}

// gatewayClock is the clock of one gateway.
type gatewayClock struct {
	*clock.Clock
	wall testfault.Clock
	stop context.CancelFunc
}

// newClock returns a clock with a random error, which is recorded until stop is called.
func (w *world) newClock(name string) *gatewayClock {
	c := new(gatewayClock)
	c.Clock = &clock.Clock{Wall: c.wall.Now, Remote: w.plan.clocks.server != 0}
	c.wall.Set(w.plan.clocks.server)
	w.misadjust(c, name, rand.New(rand.NewPCG(w.seed, 1<<39+uint64(w.started)))) //nolint:gosec // not for security

	var ctx context.Context
	ctx, c.stop = context.WithCancel(w.t.Context())
	if len(w.plan.clocks.errors) > 0 {
		go w.h.clockErrors.Watch(ctx, func() (time.Duration, bool) {
			return c.Now().Sub(w.h.serverClock.Now()), !c.Unverified()
		})
	}
	return c
}

// misadjust gives a clock one of the plan's errors, and reports whether the plan has any.
func (w *world) misadjust(c *gatewayClock, name string, rnd *rand.Rand) bool {
	errors := w.plan.clocks.errors
	if len(errors) == 0 {
		return false
	}

	ahead := errors[rnd.IntN(len(errors))]
	w.h.note("the clock of %s is %v ahead", name, ahead)
	c.wall.Set(w.plan.clocks.server + ahead)
	return true
}

func (f *faults) setClock() {
	g := f.w.pick(f.rnd)
	if f.w.misadjust(g.clock, g.name, f.rnd) {
		f.w.hit(setClock, "", 1)
	}
}

// correctClocks replaces the last gateway with one whose clock is the server's, for the checks that need exact times.
func (w *world) correctClocks() {
	if len(w.plan.clocks.errors) == 0 {
		return
	}

	w.plan.clocks.errors = nil
	w.take(0).stop(true)
	sleep(context.Background(), clock.Tolerance) // The journals may be that far ahead.
	w.addGateway()
	w.settle()
}

// clocks checks that no gateway has run by a time that was ahead of the server's. A measurement cannot prove an error that
// is smaller than the duration of its write, so the plan's errors of under a second may remain.
func (c *check) clocks() {
	if _, ahead := c.h.clockErrors.Range(c.h.began, time.Now()); ahead > time.Second {
		c.violation("clocks", []*simMessage{{queue: c.w.queues[0]}}, "a gateway was %v ahead of the server", ahead)
	}
}

// mayEndEarly returns by how much a lease or a delay in a period may end early.
func (h *history) mayEndEarly(from, to time.Time) time.Duration {
	spread := h.clockErrors.Spread(from, to)
	if !clockBehind.covers(spread > 0) {
		return 0
	}
	return spread + clockStep
}

// writerClock says how far the gateway that appended to a journal was ahead of the server.
type writerClock struct {
	first, last time.Time // the times of the first and the last append with this clock
	ahead       time.Duration
}

// noteWriterClock records the clock of a gateway that appends to a journal, unless the gateway does not use that clock yet.
func (h *history) noteWriterClock(name string, c *clock.Clock) {
	if c.Unverified() {
		return
	}
	ahead := c.Now().Sub(h.serverClock.Now())

	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.journal(name)
	if n := len(of.clocks); n == 0 || of.clocks[n-1].ahead != ahead {
		of.clocks = append(of.clocks, writerClock{first: time.Now(), ahead: ahead})
	}
	of.clocks[len(of.clocks)-1].last = time.Now()
}

// lostToClocks returns how much time a lease of the message may have lost in a period, by the clocks of its partition's
// owners. Each step forward shortens the lease. A small step back returns that time, but a large one does not, because
// recovery then moves the lease back too. A clock that wrote nothing during the period cannot have affected the lease.
func (h *history) lostToClocks(m *simMessage, from, to time.Time) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	clocks := h.journal(m.queue.journalName(m.at.partition)).clocks

	var lost, most time.Duration
	for i := 1; i < len(clocks); i++ {
		step := clocks[i].ahead - clocks[i-1].ahead
		if clocks[i-1].last.Before(from) || clocks[i].first.After(to) || step < -clock.Tolerance {
			continue
		}
		lost = max(0, lost+step+clockStep) // Each recovery rounds its times.
		if clockBehind.covers(lost > most) {
			most = lost
		}
	}
	return most
}
