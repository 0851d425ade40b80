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
	// streamLinger is how long an unused read session stays open.
	streamLinger = 5 * time.Second
	// A head that reads publications lateAfter after they were written may lack read quota. Catching
	// up then takes one turn every lateTurn, which is a partition's default write speed.
	lateAfter, lateTurn = 2 * time.Second, time.Second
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
	var s stream
	defer s.close()
	for turn := 1; ; turn++ {
		r, late := d.nextReread(ctx, turn%failingTurn == 0)
		if r == nil {
			return
		}
		if d.cache.nextCached(&d.shelf, r.offset) == r.offset {
			r.done <- nil
			continue
		}
		err := d.readTurn(ctx, &s, r)
		if err != nil {
			s.close()
			err = fmt.Errorf("reading the topic again from offset %d: %w", r.offset, err)
		}
		r.done <- err
		d.mu.Lock()
		d.catchUp.requests = slices.DeleteFunc(d.catchUp.requests, func(other *reread) bool {
			served := err == nil && other.offset >= r.offset && other.offset < s.next
			if served {
				other.done <- nil
			}
			return served
		})
		d.mu.Unlock()
		if late {
			retry.Wait(ctx, lateTurn, nil)
		}
	}
}

// nextReread waits for the next request and takes it. It returns nil if the reader is to stop.
func (d *dispatcher) nextReread(ctx context.Context, inOrder bool) (r *reread, headIsLate bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.catchUp
	for until := time.Now().Add(streamLinger); len(c.requests) == 0 || ctx.Err() != nil; {
		if ctx.Err() != nil || !time.Now().Before(until) {
			c.added = nil
			return nil, false
		}
		added := c.added
		d.mu.Unlock()
		retry.Wait(ctx, time.Until(until), added)
		d.mu.Lock()
	}
	i := max(0, slices.IndexFunc(c.requests, func(r *reread) bool { return inOrder || !r.failing }))
	r = c.requests[i]
	c.requests = slices.Delete(c.requests, i, i+1)
	return r, time.Since(d.lateAt) < lateAfter
}

// stream is a read session, and the offset at which it continues.
type stream struct {
	follow.Stream
	next int64
}

func (s *stream) close() {
	if s.Stream != nil {
		s.Close()
		s.Stream = nil
	}
}

// readTurn adds the publications from the offset of a request on to the cache.
func (d *dispatcher) readTurn(ctx context.Context, s *stream, r *reread) (err error) {
	bytes := min(turnBytes, d.cache.limit/cacheTurns+1)
	// The response and its copy are reserved. The rest of the cache stays for the heads.
	if err := d.cache.reserve(ctx, 2*bytes, d.cache.limit/4*3); err != nil {
		return err
	}
	defer d.cache.release(2 * bytes)
	if s.Stream == nil || s.next != r.offset {
		s.close()
		if s.Stream, err = d.Reread(ctx, r.offset); err != nil {
			return err
		}
	}
	d.mu.Lock()
	upto := min(d.head.offset, d.cache.nextCached(&d.shelf, r.offset))
	d.mu.Unlock()
	if r.failing {
		bytes = 1
	}
	batches, err := s.Read(bytes, upto)
	s.next = r.offset
	for i := range batches {
		d.cache.add(&d.shelf, d.newChunk(&batches[i]))
		s.next = batches[i].To
	}
	return err
}
