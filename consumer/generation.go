package consumer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"sqsgate/consumer/internal/dedup"
)

// Generations stores the purge generations of a FIFO queue, one for each shard. A generation is part of the key of
// each send, so raising it clears all deduplication IDs (ADR 7). It begins at 0. A higher one is the time of its
// purge by the topic server's clock, in ms since the epoch. The methods must be safe for concurrent use.
type Generations interface {
	// Current returns the generation of a shard as last read. It must not block.
	Current(shard int) uint64
	// CatchUp returns nil once Current reflects every Raise that had returned before the call, in any process.
	CatchUp(ctx context.Context) error
	// Raise returns nil once the generation is durably higher than it was before the call, and Current reflects that.
	Raise(ctx context.Context, shard int) error
}

// generationTimeout bounds a call of Generations, because a partition waits for one while it opens.
const generationTimeout = 10 * time.Second

// generation is what a process knows of the generation of one shard. It never falls.
type generation struct {
	store   Generations // nil if the queue has none
	shard   int
	highest atomic.Uint64
	// marked is when a purge without a generation was last noticed, in ms by the server's clock.
	marked atomic.Int64
}

func newGeneration(spec *Spec) *generation {
	g := &generation{store: spec.Generations, shard: spec.Shard}
	g.refresh()
	return g
}

// known returns the generation as of the last refresh.
func (g *generation) known() uint64 { return g.highest.Load() }

// refresh adopts the generation that the store has last read, and returns the result.
func (g *generation) refresh() uint64 {
	if g.store == nil {
		return 0
	}
	current := g.store.Current(g.shard)
	for {
		highest := g.highest.Load()
		if current <= highest || g.highest.CompareAndSwap(highest, current) {
			return max(current, highest)
		}
	}
}

// catchUp adopts the generation of every purge that has raised it before the call. The error is ErrUnavailable.
func (g *generation) catchUp(ctx context.Context) error {
	if g.store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, generationTimeout)
	defer cancel()
	if err := g.store.CatchUp(ctx); err != nil {
		return fmt.Errorf("%w: reading the purge generation: %s", ErrUnavailable, err.Error())
	}
	g.refresh()
	return nil
}

// raise raises the generation and adopts it. The error is ErrUnavailable.
func (g *generation) raise(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, generationTimeout)
	defer cancel()
	if err := g.store.Raise(ctx, g.shard); err != nil {
		return fmt.Errorf("%w: raising the purge generation: %s", ErrUnavailable, err.Error())
	}
	g.refresh()
	return nil
}

// recentlyPurged reports whether the server may still know IDs that a purge has cleared. now is by its clock.
// A wrong result costs a send a second write, and loses nothing.
func (g *generation) recentlyPurged(now time.Time) bool {
	purged := max(int64(g.known()), g.marked.Load())
	return now.Sub(millis(purged)) < 2*dedup.Interval
}
