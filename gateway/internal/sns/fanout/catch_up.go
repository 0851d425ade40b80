package fanout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/follow"
	"sqsgate/internal/retry"
)

const (
	// turnBytes is how much one turn reads. A subscription whose queue fails gets one publication, and
	// only every failingTurn-th turn while others wait.
	turnBytes, failingTurn = 1 << 20, 4
	// A turn also reads at most one part in cacheTurns of the cache.
	cacheTurns = 16
	// readerLinger is how long the reader's goroutine waits for another request.
	readerLinger = 5 * time.Second
	// A head that reads publications lateAfter after they were written may lack read quota. Catching
	// up then leaves it half of the quota.
	lateAfter = 2 * time.Second
)

// catchUp is the state of the one reader that serves the subscriptions behind the cache in turns. What
// it reads goes into the cache, so subscriptions that are near each other share their reads.
type catchUp struct {
	requests []*reread // in arrival order
	added    signal    // nil unless the reader's goroutine runs
}

// reread is a worker's request for the publications from an offset on.
type reread struct {
	offset  int64
	failing bool
	done    chan error
}

// reread waits until the publication at an offset below the head has been added to the cache.
func (d *dispatcher) reread(ctx context.Context, offset int64, failing bool) error {
	r := &reread{offset, failing, make(chan error, 1)}
	d.mu.Lock()
	d.catchUp.requests = append(d.catchUp.requests, r)
	if d.catchUp.added == nil {
		d.catchUp.added = make(signal, 1)
		d.spawn(d.readBehind)
	}
	d.catchUp.added.send()
	d.mu.Unlock()
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readBehind serves the requests until there are none for a while.
func (d *dispatcher) readBehind(ctx context.Context) {
	for turn := 1; ; turn++ {
		r, late := d.nextReread(ctx, turn)
		if r == nil {
			return
		}
		if d.cache.nextCached(&d.shelf, r.offset) == r.offset {
			r.done <- nil
			continue
		}
		next, err := d.readTurn(ctx, r, late)
		if err != nil {
			err = fmt.Errorf("reading the topic again from offset %d: %w", r.offset, err)
		}
		r.done <- err
		d.mu.Lock()
		d.catchUp.requests = slices.DeleteFunc(d.catchUp.requests, func(other *reread) bool {
			served := err == nil && other.offset >= r.offset && other.offset < next
			if served {
				other.done <- nil
			}
			return served
		})
		d.mu.Unlock()
	}
}

// nextReread waits for the next request and takes it. It returns nil if the reader is to stop.
func (d *dispatcher) nextReread(ctx context.Context, turn int) (r *reread, headIsLate bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.catchUp
	for until := time.Now().Add(readerLinger); len(c.requests) == 0 || ctx.Err() != nil; {
		if ctx.Err() != nil || !time.Now().Before(until) {
			c.added = nil
			return nil, false
		}
		added := c.added
		d.mu.Unlock()
		retry.Wait(ctx, time.Until(until), added)
		d.mu.Lock()
	}
	i := c.choose(turn)
	r = c.requests[i]
	c.requests = slices.Delete(c.requests, i, i+1)
	return r, time.Since(d.lateAt) < lateAfter
}

// choose returns the index of the request that gets a turn. Every other turn goes to the request that is nearest
// to the head, so that a subscription which is slightly behind does not wait for those that are far behind.
func (c *catchUp) choose(turn int) int {
	if turn%failingTurn == 0 {
		return 0
	}
	chosen := max(0, slices.IndexFunc(c.requests, func(r *reread) bool { return !r.failing }))
	if turn%2 == 0 {
		return chosen
	}
	for i, r := range c.requests {
		if !r.failing && r.offset > c.requests[chosen].offset {
			chosen = i
		}
	}
	return chosen
}

// readTurn adds the publications from the offset of a request on to the cache, and returns the
// offset after them.
func (d *dispatcher) readTurn(ctx context.Context, r *reread, headIsLate bool) (next int64, err error) {
	bytes := min(turnBytes, d.cache.limit/cacheTurns+1)
	// The response and its copy are reserved. The rest of the cache stays for the heads.
	if err := d.cache.reserve(ctx, 2*bytes, d.cache.limit/4*3); err != nil {
		return 0, err
	}
	defer d.cache.free(2 * bytes)
	d.mu.Lock()
	upto := min(d.head.offset, d.cache.nextCached(&d.shelf, r.offset))
	d.mu.Unlock()
	if r.failing {
		bytes = 1
	}
	batches, err := d.Reread(ctx, follow.Range{From: r.offset, Upto: upto, Bytes: bytes, Yield: headIsLate})
	next = r.offset
	for i, b := range splitBatches(batches) {
		if i > 0 && !d.cache.tryReserve(0, d.cache.limit) {
			break // A cluster returns a whole blob, which may be far more than was reserved.
		}

		k := d.newChunk(&b)
		k.continues = i > 0
		if i == 0 {
			k.pinnedUntil = time.Now().Add(pinTime)
		}
		d.cache.add(&d.shelf, k)
		next = b.To
	}
	return next, err
}
