package topicclient

import (
	"cmp"
	"context"
	"time"

	"sqsgate/internal/retry"
)

// forever is the length of a wait that only a change ends.
const forever = 24 * time.Hour

// claim is the first messages of one partition, while the application has them. Every claim must be settled.
type claim struct {
	*assignment
	entries []fetched
	// used is the number of entries that are part of the batch, including those that the application does not get.
	used int
	// stored is the position that the application has stored once it has handled the batch; see [Positions].
	stored int64
	// positionFailed means that the position could not be loaded or stored, so the claim fails whatever becomes of its batch.
	positionFailed bool
}

// end returns the offset after the used entries.
func (c *claim) end() int64 { return c.entries[c.used-1].offset + 1 }

// batchResult is what became of a batch.
type batchResult int

const (
	abandoned batchResult = iota // The application gets it again at once.
	divided                      // It has failed, so the application gets its first half at once.
	blocked                      // It is a single message that has failed, which the application gets again after a pause.
	skipped                      // It is a bad or undecodable message, and is committed.
	finished                     // It is committed.
)

// awaitClaim waits until a batch is due, and claims its first messages. If mixed is set, the messages of all partitions
// count towards the batch.
func (in *inbox) awaitClaim(ctx context.Context, opts BatchOptions, mixed bool) (claim, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for {
		if err := cmp.Or(ctx.Err(), in.err); err != nil {
			return claim{}, err
		}
		now := time.Now()
		a, wait := in.due(now, opts, mixed)
		if a != nil {
			return in.claim(now, a, opts.MaxMessages), nil
		}

		changed := in.nextChange()
		in.idle = true
		in.mu.Unlock()
		retry.Wait(ctx, wait, changed)
		in.mu.Lock()
		in.idle = false
	}
}

// claimMore claims the messages of another partition for a mixed batch, if there are any.
func (in *inbox) claimMore(maxMessages int) (_ claim, found bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	now := time.Now()
	if a, _ := in.due(now, BatchOptions{}, true); a != nil {
		return in.claim(now, a, maxMessages), true
	}
	return claim{}, false
}

// due returns the assignment with which the next batch begins, or else how long to wait if nothing changes. The
// partition whose last turn is longest ago goes first.
func (in *inbox) due(now time.Time, opts BatchOptions, mixed bool) (first *assignment, wait time.Duration) {
	wait = forever
	full := opts.MaxWait > 0 && in.full()
	var anyDue bool
	var count, bytes int
	for _, a := range in.assigned {
		if len(a.queue) == 0 || a.lost() || in.busy[a.partition] || (a.stopping && !a.held) {
			continue
		}
		if a.failures > 0 && a.retryAt.After(now) {
			wait = min(wait, a.retryAt.Sub(now))
			continue
		}
		if !mixed {
			count, bytes = 0, 0
		}
		count += len(a.queue)
		bytes += a.bytes

		left := opts.MaxWait - now.Sub(a.queue[0].arrived)
		wait = min(wait, left)
		canGrow := !full && a.receiving() && a.memory() < in.window && a.attemptedAt.IsZero() && a.batchLimit == 0
		isDue := count >= opts.MaxMessages || bytes >= opts.MaxBytes || left <= 0 || !canGrow
		anyDue = anyDue || isDue
		if (isDue || mixed) && (first == nil || a.turn < first.turn) {
			first = a
		}
	}
	if !anyDue {
		return nil, wait
	}
	return first, 0
}

func (in *inbox) claim(now time.Time, a *assignment, maxMessages int) claim {
	in.turns++
	in.busy[a.partition] = true
	a.turn = in.turns
	a.claimed = min(len(a.queue), maxMessages, cmp.Or(a.batchLimit, maxMessages))
	a.attemptedAt = cmp.Or(a.attemptedAt, now)
	return claim{assignment: a, entries: a.queue[:a.claimed], stored: a.position}
}

// settle ends the claims of a batch.
func (in *inbox) settle(b *batch, result batchResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, c := range b.claims {
		c.claimed = 0
		delete(in.busy, c.partition)
		switch {
		case c.lost():
		case c.positionFailed:
			c.pause()
		case result == divided:
			c.halve(c.used)
		case result == blocked:
			c.blocked = true
			c.badOffset = b.first.Offset
			c.halve(c.used)
			c.pause()
		case result >= skipped && c.used > 0:
			c.finish(c.used)
		}
	}
	in.notify()
}
