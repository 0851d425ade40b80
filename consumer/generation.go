package consumer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"sqsgate/consumer/internal/dedup"
)

// Generations stores the purge generation of each shard of a FIFO queue. The generation is hashed into the deduplication
// key of each send, so a purge clears all deduplication IDs by raising it (ADR 7). It is 0 at first, and afterwards the
// time of the last purge by the topic server's clock, in ms since the epoch. The methods must be safe for concurrent use.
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

// generation caches the purge generation of one shard; see Generations. It never decreases.
type generation struct {
	store   Generations // nil if the queue has none
	shard   int
	highest atomic.Uint64
	// marked is when this process last saw a legacy purge (migrate_dedup.go), in ms by the server's clock.
	marked atomic.Int64
}

func newGeneration(spec *Spec) *generation {
	g := &generation{store: spec.Generations, shard: spec.Shard}
	g.refresh()
	return g
}

func (g *generation) known() uint64 { return g.highest.Load() }

// refresh updates the cached purge generation from the store without I/O, and returns it.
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

// catchUp updates the cached generation to reflect every earlier purge, at any gateway. The error is ErrUnavailable.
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

// raise raises the stored purge generation and updates the cached one. The error is ErrUnavailable.
func (g *generation) raise(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, generationTimeout)
	defer cancel()
	if err := g.store.Raise(ctx, g.shard); err != nil {
		return fmt.Errorf("%w: raising the purge generation: %s", ErrUnavailable, err.Error())
	}
	g.refresh()
	return nil
}

// recentlyPurged reports whether YDB's own deduplication may still remember IDs that a purge has cleared. now is the
// server's time. A wrong result loses no message, but can cost a send a second write.
func (g *generation) recentlyPurged(now time.Time) bool {
	purged := max(int64(g.known()), g.marked.Load())
	return now.Sub(millis(purged)) < 2*dedup.Interval
}
