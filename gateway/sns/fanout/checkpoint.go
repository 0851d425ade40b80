package fanout

import (
	"context"
	"maps"
	"time"

	"sqsgate/consumer/follow"
	"sqsgate/internal/retry"
)

const (
	// checkpointInterval is the minimum time between saves of the subscriptions' offsets. It determines how much work is
	// repeated after a restart. At the end of a split partition, lastInterval applies instead, because the child partitions
	// wait for the save.
	checkpointInterval, lastInterval = time.Second, 50 * time.Millisecond
	// lastConfirmTimeout bounds how long a partition's hand-off to another gateway waits for the latest
	// subscription settings.
	lastConfirmTimeout = time.Second
)

// confirm fetches the latest subscription settings, which another gateway may have changed. Afterwards it is safe to
// filter out, expire or drop the messages that were read before the call.
func (d *dispatcher) confirm(ctx context.Context) error {
	d.mu.Lock()
	c := confirmation{d.head, d.topic.opts.Clock.Now()}
	d.mu.Unlock()
	if err := d.topic.opts.Source.Confirm(ctx); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refresh()
	if c.offset > d.confirmed.offset {
		d.confirmed.mark = c.mark
	}
	if c.at.After(d.confirmed.at) {
		d.confirmed.at = c.at
	}
	return nil
}

// finishSkipped advances a subscription past messages that did not match its filter policy, and counts them as
// filtered. It leaves those read after the last settings refresh, because a changed policy might match them. d.mu is
// held.
func (d *dispatcher) finishSkipped(ctx context.Context, c *cursor) {
	upto := d.confirmed.mark
	if c.skipped.offset < upto.offset {
		upto = c.skipped
	}
	if upto.offset > c.offset {
		c.count(ctx, filtered, upto.count-c.base, position{d.ID, c.offset}, nil)
		c.offset = upto.offset
		c.base = upto.count
	}
}

// saveCheckpoints saves a checkpoint after each change, until ctx ends.
func (d *dispatcher) saveCheckpoints(ctx context.Context) {
	last := d.Saved
	low := d.Committed
	for interval := lastInterval; d.dirty.wait(ctx) && retry.Wait(ctx, interval, d.urgent); {
		select {
		case <-d.dirty: // this checkpoint includes the changes so far
		default:
		}
		if d.confirm(ctx) != nil { // the catalog logs why it cannot be read
			d.dirty.send()
			interval = checkpointInterval
			continue
		}
		next, lowest, ended := d.checkpoint(ctx)
		if lowest != low || !samePositions(next, last) {
			if d.Save(ctx, next, lowest) != nil {
				return // the consumer will reopen the partition
			}
		}
		last = next
		low = lowest
		interval = checkpointInterval
		d.saved(next, lowest)
		if ended {
			interval = lastInterval
		}
	}
}

// saveLast saves the subscriptions' offsets after delivery has stopped, so that the gateway that takes over the
// partition repeats only the writes that were in flight. If saving fails, that gateway repeats more, as after a crash.
func (d *dispatcher) saveLast(ctx context.Context) {
	d.mu.Lock()
	started := d.started
	unconfirmed := d.confirmed.offset < d.head.offset
	last := d.durable
	d.mu.Unlock()
	if !started {
		return
	}
	if unconfirmed {
		confirming, cancel := context.WithTimeout(ctx, lastConfirmTimeout)
		_ = d.confirm(confirming) // on failure, the checkpoint stops at the last confirmed offset
		cancel()
	}
	next, lowest, _ := d.checkpoint(ctx)
	if !samePositions(next, last) {
		_ = d.Save(ctx, next, lowest) // the consumer logs why its journal fails
	}
}

// samePositions reports whether two checkpoints have the same offsets. Their timestamps change only when the offsets do.
func samePositions(a, b follow.Checkpoint) bool {
	return a.Head == b.Head && maps.Equal(a.Cursors, b.Cursors)
}

// checkpoint returns the subscription offsets that are safe to save, and the lowest of them.
func (d *dispatcher) checkpoint(ctx context.Context) (_ follow.Checkpoint, lowest int64, ended bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropPassed()
	d.floor = max(d.floor, d.confirmed.offset)
	next := follow.Checkpoint{Head: d.floor, Cursors: make(map[uint64]int64), Times: make(map[uint64]int64)}
	lowest = d.floor
	for _, c := range d.ordered {
		if c.stop == nil {
			d.finishSkipped(ctx, c)
		}
		if c.offset < d.floor {
			next.Cursors[c.ID] = c.offset
			next.Times[c.ID] = c.since
			lowest = min(lowest, c.offset)
		}
	}
	return next, lowest, d.ended
}

// saved notes that a checkpoint is durable.
func (d *dispatcher) saved(checkpoint follow.Checkpoint, lowest int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.durable = checkpoint
	if !d.ended {
		return
	}
	if lowest >= d.head.offset {
		d.topic.mu.Lock()
		d.topic.finished[d.ID] = true
		d.topic.mu.Unlock()
	}
	d.topic.moved()
}

// left reports whether a subscription's saved cursor has reached the end of a split partition.
func (d *dispatcher) left(e *Entry) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ended && max(d.savedCursor(e.ID), e.Start(d.ID)) >= d.head.offset
}

// savedCursor returns a subscription's offset in the last durable checkpoint. d.mu is held.
func (d *dispatcher) savedCursor(id uint64) int64 {
	if offset, listed := d.durable.Cursors[id]; listed {
		return offset
	}
	return d.durable.Head
}

// Saved returns a subscription's saved cursors, by partition. No message below them is examined again, even after a
// crash. If the result has a partition but lacks one of its ancestors, then every subscription has finished that ancestor.
func (t *Topic) Saved(id uint64) map[int64]int64 {
	saved := make(map[int64]int64)
	for _, d := range t.all() {
		for _, ancestor := range d.Unfinished() {
			saved[ancestor] = max(saved[ancestor], 0)
		}
		d.mu.Lock()
		saved[d.ID] = d.savedCursor(id)
		d.mu.Unlock()
	}
	return saved
}

// awaitAncestors preserves FIFO order across partition splits. It waits until the subscription's saved offset has
// reached the end of every ancestor of this partition.
func (d *dispatcher) awaitAncestors(ctx context.Context, e *Entry) bool {
	const recheck = time.Second // poll, because nothing signals that an earlier owner has finished an ancestor
	return d.topic.await(ctx, recheck, func() bool {
		for _, id := range d.Unfinished() {
			if ancestor, finished := d.topic.dispatcher(id); !finished && (ancestor == nil || !ancestor.left(e)) {
				return false
			}
		}
		return true
	})
}
