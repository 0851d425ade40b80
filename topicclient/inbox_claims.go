package topicclient

import (
	"context"
	"slices"
	"time"

	"sqsgate/internal/retry"
)

// turnTime is how long one partition is served before the others.
const turnTime = 100 * time.Millisecond

// claim is the first messages of one partition, while the application has them. Every claim must be settled.
type claim struct {
	*assignment
	entries []fetched
	// used is the number of entries that are part of the batch.
	used int
}

// batchResult is what became of a batch.
type batchResult int

const (
	abandoned batchResult = iota // The application gets it again at once.
	failed                       // The application gets it again after a pause.
	finished                     // It is committed.
)

// awaitClaim waits until a batch is due, and claims its first messages. If mixed is set, the messages of all partitions
// count towards the batch.
func (in *inbox) awaitClaim(ctx context.Context, opts BatchOptions, mixed bool) (claim, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for {
		if err := ctx.Err(); err != nil {
			return claim{}, err
		}
		if in.err != nil {
			return claim{}, in.err
		}
		now := time.Now()
		a, wait := in.due(now, opts, mixed)
		if a != nil {
			in.rotate(now, a)
			return in.claim(a, opts.MaxMessages), nil
		}

		changed := in.nextChange()
		in.mu.Unlock()
		retry.Wait(ctx, wait, changed)
		in.mu.Lock()
	}
}

// due returns the assignment with which the next batch begins, or else how long to wait if nothing changes.
func (in *inbox) due(now time.Time, opts BatchOptions, mixed bool) (first *assignment, wait time.Duration) {
	wait = 24 * time.Hour
	var count, bytes int
	for _, a := range in.assigned {
		if !in.claimable(a) {
			continue
		}
		if pause := a.retryAt.Sub(now); a.failures > 0 && pause > 0 {
			wait = min(wait, pause)
			continue
		}
		if first == nil || !mixed {
			first = a
			count, bytes = 0, 0
		}
		count += len(a.queue)
		bytes += a.bytes

		left := opts.MaxWait - now.Sub(a.queue[0].chunk.arrived)
		canGrow := in.memory < in.limit && !a.truncated && (!a.ended() || len(a.inSDK) > 0)
		if count >= opts.MaxMessages || bytes >= opts.MaxBytes || left <= 0 || !canGrow {
			return first, 0
		}
		wait = min(wait, left)
	}
	return nil, wait
}

func (in *inbox) claimable(a *assignment) bool {
	if len(a.queue) == 0 || a.stopping || in.restarting {
		return false
	}
	return !in.busy[a.partition] && !a.blocked() && a.ctx.Err() == nil
}

// rotate puts an assignment last, once it has had its turn.
func (in *inbox) rotate(now time.Time, a *assignment) {
	if now.Sub(in.rotated) >= turnTime {
		in.rotated = now
		next := slices.Index(in.assigned, a) + 1
		in.assigned = slices.Concat(in.assigned[next:], in.assigned[:next])
	}
}

func (in *inbox) claim(a *assignment, maxMessages int) claim {
	a.claimed = min(len(a.queue), maxMessages)
	a.claimedAt = time.Now()
	in.busy[a.partition] = true
	return claim{assignment: a, entries: a.queue[:a.claimed]}
}

// claimMore claims the messages of another partition for a mixed batch, if there are any.
func (in *inbox) claimMore(maxMessages int) (_ claim, found bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if a := in.find(in.claimable); a != nil {
		return in.claim(a, maxMessages), true
	}
	return claim{}, false
}

// settle ends the claims of a batch.
func (in *inbox) settle(claims []claim, result batchResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, c := range claims {
		c.claimed = 0
		c.interrupt = nil
		delete(in.busy, c.partition)
		switch {
		case c.lost:
		case result == finished && c.used > 0:
			in.resize(c.assignment, func() { c.finish(c.used) })
		case result == failed:
			c.retryAt = time.Now().Add(retry.Backoff{First: firstRetryPause, Last: lastRetryPause}.After(c.failures))
			c.failures++
		}
	}
	in.notify()
}
