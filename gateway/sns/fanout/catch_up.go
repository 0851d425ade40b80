package fanout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/consumer/follow"
	"sqsgate/internal/retry"
)

const (
	// turnBytes is the size of one read for a lagging subscription. Subscriptions whose deliveries are failing have low
	// priority: they get one message per read and, while others wait, only one in every failingTurn reads.
	turnBytes, failingTurn = 1 << 20, 4
	// A catch-up read is also limited to 1/cacheTurns of the cache.
	cacheTurns = 16
	// readerLinger is how long the reader's goroutine waits for another request.
	readerLinger = 5 * time.Second
	// If new SNS messages are read more than lateAfter after they were written, the partition's read quota may be
	// exhausted. Reads for lagging subscriptions then leave half of the quota for new messages.
	lateAfter = 2 * time.Second
)

// catchUp queues the read requests of lagging subscriptions whose messages are no longer cached. One goroutine serves
// the requests and caches the results, so subscriptions at nearby offsets share their reads.
type catchUp struct {
	requests []*reread // in arrival order
	added    signal    // nil unless the reader's goroutine runs
}

// reread is a request to read SNS messages into the cache again, starting at an offset.
type reread struct {
	offset  int64
	failing bool
	done    chan error
}

// reread asks for the messages from an earlier offset to be read into the cache again, and waits for the result.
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

// readBehind serves the reread requests until there are none for a while.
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

// choose returns the index of the request to serve next. Every second read goes to the request with the highest
// offset, so that a subscription which is slightly behind does not wait for those that are far behind.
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

// readTurn makes one catch-up read at the request's offset, caches the messages, and returns the offset after them.
func (d *dispatcher) readTurn(ctx context.Context, r *reread, headIsLate bool) (next int64, err error) {
	bytes := min(turnBytes, d.cache.limit/cacheTurns+1)
	// Reserve room for the response and its copy. Leave a quarter of the cache for new messages.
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
			break // A cluster returns a whole storage blob, which may be far more than was reserved.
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
