package consumer_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"sqsgate/consumer"
)

// The kinds of faults of the generations.
const (
	staleGeneration = "send with an outdated generation"
	failedCatchUp   = "fail to read the generation"
	failedRaise     = "fail to raise the generation"
	lostRaise       = "lose the response to a raise of the generation"
)

// generationLatency is the longest time that a call of the generations takes in each direction.
const generationLatency = 60 * time.Millisecond

// wiredGenerations is a gateway's view of the generations of one queue. Its calls take time, and share the faults of the
// gateway's wire. A new view knows of no purge.
type wiredGenerations struct {
	w    *world
	wire *wire
	view *generationView

	mu       sync.Mutex
	rnd      *rand.Rand
	followed time.Time // when the view last caught up by itself
}

// generationsOf returns the gateway's view of the generations of a FIFO queue.
func (g *gateway) generationsOf(q *simQueue) *wiredGenerations {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.generations[q] == nil {
		rnd := rand.New(rand.NewPCG(g.w.seed, 1<<35+uint64(g.started.n))) //nolint:gosec // not for security
		g.generations[q] = &wiredGenerations{w: g.w, wire: g.wire, view: q.generations.view(), rnd: rnd, followed: time.Now()}
	}
	return g.generations[q]
}

// spec returns the current spec of a queue for this gateway.
func (g *gateway) spec(q *simQueue) consumer.Spec {
	of := q.current(g.w.h.serverClock.Offset())
	if q.fifo {
		of.Generations = g.generationsOf(q)
	}
	return of
}

// outdated reports whether a purge has raised a generation that the gateway has not read.
func (g *gateway) outdated(q *simQueue) bool {
	return g.generationsOf(q).view.Current(0) < q.generations.current(0)
}

func (v *wiredGenerations) Current(shard int) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.followed) >= v.w.plan.generationLag && v.wire.clear() {
		v.followed = time.Now()
		_ = v.view.CatchUp(context.Background()) // the view itself is never cut
	}
	return v.view.Current(shard)
}

func (v *wiredGenerations) CatchUp(ctx context.Context) error {
	return v.call(ctx, failedCatchUp, failedCatchUp, func() error { return v.view.CatchUp(ctx) })
}

func (v *wiredGenerations) Raise(ctx context.Context, shard int) error {
	return v.call(ctx, failedRaise, lostRaise, func() error {
		defer func() {
			v.w.h.note("%s has raised the generation to %d", v.wire.tap.gateway, v.view.store.current(shard))
		}()
		if v.w.lostRaises.take() {
			_ = v.view.store.view().Raise(ctx, shard) // This gateway does not learn of it.
			return errGenerationsCut
		}
		return v.view.Raise(ctx, shard)
	})
}

// call makes one round trip. It counts a failure as the first kind of fault before the effect, and as the second after it.
func (v *wiredGenerations) call(ctx context.Context, before, after string, effect func() error) error {
	_, life, cancel, err := v.wire.open(ctx)
	if err == nil {
		defer cancel()
		err = v.travel(ctx, life)
	}
	if err == nil && v.w.failedGenerationCalls.take() {
		err = errGenerationsCut
	}
	if err != nil {
		v.w.hit(before, "", 1)
		return err
	}
	err = effect()
	if err == nil {
		err = v.travel(ctx, life)
	}
	if err != nil {
		v.w.hit(after, "", 1)
	}
	return err
}

// travel waits while a message passes the wire.
func (v *wiredGenerations) travel(ctx, life context.Context) error {
	v.mu.Lock()
	latency := time.Duration(v.rnd.Int64N(int64(generationLatency)))
	v.mu.Unlock()
	sleep(ctx, latency)
	return v.wire.pass(ctx, life)
}

// countdown is a fault that affects a number of calls.
type countdown struct {
	mu   sync.Mutex
	left int
}

func (c *countdown) set(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = n
}

// take reports whether the fault affects a call.
func (c *countdown) take() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	affected := c.left > 0
	c.left = max(0, c.left-1)
	return affected
}

// failGenerations makes the next calls of the generations fail, or loses the response to the next raise.
func (f *faults) failGenerations() {
	w := f.w
	if f.rnd.IntN(2) == 0 {
		w.lostRaises.set(1)
		f.later(10*time.Second, "lose the response to a raise", false, func() { w.lostRaises.set(0) })
		return
	}
	w.failedGenerationCalls.set(1 + f.rnd.IntN(3))
	f.later(10*time.Second, "fail calls of the generations", false, func() { w.failedGenerationCalls.set(0) })
}
