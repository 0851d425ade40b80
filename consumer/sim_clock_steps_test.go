package consumer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testfault"
)

const (
	stepRounds = 6
	// The lease and the delay are short enough for a round to end within the retention period.
	stepLease, stepDelay = 30 * time.Second, 10 * time.Second
)

// stepRun is the part of a simulation in which the server's clock is set too. It takes one step at a time, so it can
// check when a message must be visible, which a history of concurrent requests does not show.
type stepRun struct {
	*clockStack
	rnd    *rand.Rand
	events *testfault.Events
	remote bool
}

func simulateClockSteps(t *testing.T, seed uint64, events *testfault.Events) {
	rnd := rand.New(rand.NewPCG(seed, 1<<40)) //nolint:gosec // not for security
	r := &stepRun{rnd: rnd, events: events, remote: seed%2 == 0}
	r.clockStack = newClockStack(t, simProfile(seed), r.remote, seed/2%2 == 0)
	defer r.close()

	for round := range stepRounds {
		r.round(fmt.Sprint("m", round))
	}
}

// round leases a message under a wrong clock, and follows it through the correction.
func (r *stepRun) round(body string) {
	skew := r.pick(0, 10*time.Millisecond, 900*time.Millisecond)
	if !r.remote {
		skew = 0
	}
	wrong := r.pick(20*time.Second, time.Hour, 5*24*time.Hour)
	both := !r.remote || r.rnd.IntN(2) == 0

	r.set(wrong+skew, wrong, both)
	r.mayRestart()
	r.leaseNew(body)

	r.set(skew, 0, true)
	r.mayRestart()
	if both && wrong < 0 {
		r.finishAfterForwardStep(body)
	} else {
		r.awaitLease(body, max(0, -skew)) // The time does not advance after a small step back.
	}

	r.leaseNew(body + " after the correction")
	r.awaitLease(body+" after the correction", 0)
	r.awaitDelay(body + " with a delay")
	sleep(r.t.Context(), idLifetime+time.Minute) // The next round reuses the deduplication IDs.
}

// pick returns one of the sizes, in either direction.
func (r *stepRun) pick(sizes ...time.Duration) time.Duration {
	return sizes[r.rnd.IntN(len(sizes))] * time.Duration(1-2*r.rnd.IntN(2))
}

func (r *stepRun) set(gateway, server time.Duration, both bool) {
	r.wall.Set(gateway)
	if both {
		r.serverWall.Set(server)
	}
	r.events.Notef("the gateway is %v ahead, and the server %v", r.wall.Offset(), r.serverWall.Offset())
}

func (r *stepRun) mayRestart() {
	if r.rnd.IntN(2) == 0 {
		r.events.Notef("restart")
		r.restartProcess()
	}
}

func (r *stepRun) leaseNew(body string) {
	r.events.Notef("send and receive %q", body)
	r.sendOne(body, body[2:]+" ID")
	r.wantCounts(r.queue(), 1, 0, 0)
	r.wantNow(body, stepLease)
}

// awaitLease checks that a lease ends within its timeout and the given time.
func (r *stepRun) awaitLease(body string, late time.Duration) {
	r.events.Notef("wait for the lease of %q", body)
	r.delete(r.queue(), r.wantWithin(body, stepLease+late))
}

// finishAfterForwardStep empties the queue. Its message may have expired, because the server's clock has jumped.
func (r *stepRun) finishAfterForwardStep(body string) {
	r.events.Notef("finish %q", body)
	r.delete(r.queue(), r.receive(r.queue(), stepLease+time.Second)...)
	r.wantCounts(r.queue(), 0, 0, 0)
}

func (r *stepRun) awaitDelay(body string) {
	r.events.Notef("send %q", body)
	r.settings.Delay = stepDelay
	r.sendOne(body, "delayed ID")
	r.wantNone(r.queue(), stepDelay-time.Second)
	r.delete(r.queue(), r.wantWithin(body, time.Second))
	r.settings = consumer.Settings{Retention: r.settings.Retention}
}
