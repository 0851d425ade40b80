package fanout

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync/atomic"
	"time"

	"sqsgate/internal/repeats"
)

// These errors abort a delivery attempt, so that the worker does not keep messages in memory while it waits.
var (
	errNotCached = errors.New("the publications are not cached")
	errNoMemory  = errors.New("there is no memory for the write")
)

// worker delivers the SNS messages of one subscription from one partition. Its goroutine runs only while messages are pending.
type worker struct {
	delivery
	dispatcher *dispatcher
	cursor     *cursor
	listed     *listing // the one that the current attempt began with
	writer     laneWriter
	memory     reservation
	pace       pace
	entered    bool         // the subscription no longer has to wait for the partition's ancestors
	costly     bool         // the filter policy was last applied to large publications
	failures   int          // since the cursor last advanced
	reported   bool         // this worker has stored a failure in the Subscription
	oldest     atomic.Int64 // write time of the publication at the cursor, ms; 0 = not known
	check      check
	doubt      doubt
	lead       lead
	logged     repeats.Line
}

// wake starts a subscription's worker if the subscription has pending messages. d.mu is held.
func (d *dispatcher) wake(c *cursor) {
	hasWork := d.started && !d.stopping && !c.Held && c.position() < d.head.offset
	if c.stop != nil || !hasWork {
		return
	}
	if c.worker == nil {
		o := &d.topic.opts
		c.worker = &worker{
			Subscription: c.Subscription, partition: d.ID, tried: d.tried, since: d.Saved.Times[c.ID],
			dispatcher: d,
			cursor:     c,
			entered:    !o.FIFO,
			writer: laneWriter{
				pool:      o.Pool,
				source:    d.topic.source,
				producer:  fmt.Sprintf("sns/%016x/%d", c.ID, d.ID),
				origin:    o.Path,
				partition: d.ID,
				wrote:     o.Wrote,
				blocks:    c.Blocks,
			},
			memory: reservation{budget: o.Budget},
		}
		if o.FIFO {
			c.worker.sequenceNumber = func(offset int64) string { return o.SequenceNumber(d.ID, offset) }
		}
	}
	d.workers++
	c.stop = d.spawn(c.worker.run)
}

// lags reports whether the oldest pending message is so old that the subscription will not catch up soon. w may be nil.
func (w *worker) lags() bool {
	if w == nil {
		return false
	}
	oldest := w.oldest.Load()
	return oldest > 0 && w.clock.Server().Sub(time.UnixMilli(oldest)) > lateAfter
}

// close closes the sessions of a worker whose goroutine is not running. w may be nil.
func (w *worker) close() {
	if w != nil {
		w.writer.close()
	}
}

func (w *worker) run(ctx context.Context) {
	budget := w.memory.budget
	budget.workers.Add(1)
	defer budget.workers.Add(-1)
	for {
		entry, offset, skipping := w.next(ctx)
		switch {
		case entry == nil:
			return
		case !w.entered:
			w.entered = w.dispatcher.awaitAncestors(ctx, entry)
		case skipping:
			w.finish(ctx, offset, w.dispatcher.confirm(ctx))
		default:
			offset, err := w.attempt(ctx, offset)
			if denied, ok := errors.AsType[*deniedError](err); ok {
				w.awaitPolicy(ctx, offset, denied)
			} else {
				w.finish(ctx, offset, err)
			}
		}
	}
}

// next returns the current subscription and the offset to deliver from, or a nil entry if the worker should exit. It
// returns skipping=true if earlier messages were filtered out by a policy that may be stale. The caller must then
// refresh the settings first.
func (w *worker) next(ctx context.Context) (entry *Entry, offset int64, skipping bool) {
	d := w.dispatcher
	c := w.cursor
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refresh()
	d.finishSkipped(ctx, c)
	if ctx.Err() == nil && c.position() < d.head.offset {
		if w.settings != c.Settings { // A rejected message may have waited for long, or have another dead-letter queue.
			clear(w.rejected)
		}
		w.settings = c.Settings
		w.confirmed = d.confirmed
		w.listed = d.listed
		clear(w.targets)
		return c.Entry, c.offset, c.skipped.offset > c.offset
	}
	w.memory.free()
	if ctx.Err() != nil {
		w.close()
	}
	w.clearFailure()
	c.stop = nil
	w.steps = nil
	w.oldest.Store(0)
	d.workers--
	if d.workers == 0 {
		d.cache.dropBelow(&d.shelf, d.head.offset)
	}
	return nil, 0, false
}

// attempt processes one batch of messages, starting at offset, or takes a step that must come first,
// such as rereading them or waiting for memory. It returns the new offset of the cursor.
func (w *worker) attempt(ctx context.Context, offset int64) (int64, error) {
	if w.settings.Err != nil {
		return offset, settingsError{w.settings.Err}
	}
	defer func() { clear(w.steps) }()
	w.limitWait(ctx)
	w.narrowDoubt(ctx, offset)
	for {
		upto, err := w.planFrom(ctx, offset)
		name, unknown := errors.AsType[unknownQueueError](err)
		switch {
		case unknown:
			if err := w.resolve(ctx, string(name), w.dispatcher.headOffset); err != nil {
				return offset, err
			}
		case errors.Is(err, errUnconfirmed):
			return offset, w.dispatcher.confirm(ctx)
		case errors.Is(err, errNotCached):
			return offset, w.dispatcher.reread(ctx, offset, w.failures > 0)
		case errors.Is(err, errNoMemory):
			return offset, w.memory.await(ctx, w.bytes, w.slow())
		case err != nil:
			return offset, err
		default:
			return w.carryOut(ctx, offset, upto)
		}
	}
}

// planFrom plans a batch and reserves its memory. It returns the offset after the batch.
func (w *worker) planFrom(ctx context.Context, offset int64) (upto int64, err error) {
	budget := w.dispatcher.topic.opts.Budget
	slots := budget.converting
	if w.costly {
		slots = budget.filtering
	}
	if err := slots.Acquire(ctx, 1); err != nil {
		return 0, err
	}

	// A worker needs a semaphore slot before it takes messages from the cache, but only those messages show
	// whether filtering is expensive. If it is, start again with a slot of the filtering semaphore.
	page, cached := budget.cache.get(&w.dispatcher.shelf, offset)
	wasCostly := w.costly
	costlyFilter := w.settings.Filter != nil && (!page.cheap || w.settings.PolicyBytes > cheapPolicy)
	w.costly = costlyFilter || offset < w.settings.firstOffset(w.partition) // A replaced filter may be costly too.
	if w.costly && !wasCostly {
		slots.Release(1)
		return w.planFrom(ctx, offset)
	}
	defer slots.Release(1)

	w.steps = w.steps[:0]
	w.to = nil
	switch {
	case !cached:
		return 0, errNotCached
	case page.removed:
		w.count(ctx, expired, page.to-offset, position{w.partition, offset}, errRemoved)
		return page.to, nil
	case len(page.publications) > 0:
		w.oldest.Store(page.publications[0].Millis)
	}

	// Change the batch size only while no memory is reserved, because a reservation is made for the current size.
	if w.memory.bytes == 0 {
		w.runBytes = w.nextRunBytes()
	}
	if err := w.plan(ctx, page.publications); err != nil {
		return 0, err
	}
	if w.to != nil && !w.memory.tryCover(w.bytes, w.slow()) {
		clear(w.steps)
		return 0, errNoMemory
	}

	if n := len(w.steps); n < len(page.publications) {
		return page.publications[n].Offset, nil
	}
	return page.to, nil
}

// nextRunBytes returns how many bytes of records the next batch may have. A batch for a slow queue stays within
// the worker's fair share of memory. A larger batch would have to wait for Budget.oversized, behind slow writes
// that cannot be made smaller.
func (w *worker) nextRunBytes() int {
	budget := w.memory.budget
	spare := budget.spareRunBytes()
	if w.pace.slow() {
		spare = 0
	}
	if queue := w.targets[w.settings.Queue]; queue != nil && queue.WriteSpeed > 0 {
		spare = min(spare, queue.WriteSpeed/2)
	}
	return min(w.pace.runBytes(), max(budget.fairRunBytes(), spare))
}

// slow reports whether the planned write is likely to take long. The queue's write quota can show that
// before any write has been timed.
func (w *worker) slow() bool {
	exceedsQuota := w.to != nil && w.to.WriteSpeed > 0 && w.bytes > w.to.WriteSpeed
	return exceedsQuota || w.pace.slow()
}

// carryOut writes the batch planned for the range [offset, upto), and returns the subscription's new offset.
func (w *worker) carryOut(ctx context.Context, offset, upto int64) (int64, error) {
	w.writer.tried = w.tried
	done := 0
	err := w.skipSettled(ctx)
	if err == nil {
		began := time.Now()
		done, err = w.write(ctx, &w.writer)
		if errors.Is(err, errNewLanes) { // Nothing was written, and the next attempt plans the batch again.
			clear(w.steps)
			w.memory.free()
			w.writer.openNewLanes(ctx)
			return offset, nil
		}
		if w.to != nil {
			w.pace.observe(w.bytes, time.Since(began), err != nil)
		}
	}
	w.memory.free()
	if err != nil && w.to != nil {
		w.failing = w.to.Name
	} else if w.to != nil && (w.to.Name == w.failing || w.to.Name == w.settings.Queue) {
		w.failing = ""
	}
	if done == len(w.steps) && err == nil {
		return upto, nil
	}
	w.tried = max(w.tried, upto)
	if err != nil {
		return offset, err
	}
	return w.steps[done].offset, nil
}

// finish records the result of an attempt, and waits after a failure.
func (w *worker) finish(ctx context.Context, offset int64, err error) {
	d := w.dispatcher
	c := w.cursor

	d.mu.Lock()
	advanced := offset > c.offset
	c.offset = max(c.offset, offset)
	c.stalled = err != nil || (c.stalled && !advanced)
	last := w.writer.takeLast()
	if last != nil {
		d.clock.observe(w.oldest.Load()) // the dispatcher may not have seen a server timestamp yet
		leads := w.leads(offset, last)
		if leads {
			c.since = max(c.since, d.clock.now())
		}
		w.advanceSince(leads, d.clock.now())
	}
	if last != nil && w.to.Name == w.settings.Queue {
		if c.wrote == nil {
			c.wrote = make(map[int64]int64)
		}
		maps.Insert(c.wrote, last.Last())
	}
	d.mu.Unlock()
	d.topic.moved()

	switch {
	case ctx.Err() != nil:
	case advanced:
		d.dirty.send()
		// The cursor also advances when messages expire or are denied, so progress does not prove that the queue has recovered.
		w.failures = 0
		if w.failing == "" && !w.targets[w.settings.Queue].denies() {
			w.clearFailure()
		}
	case err != nil:
		err = w.settings.describe(err)
		w.reported = true
		w.failure.Store(&err)
		if w.logged.ShouldLog(err) {
			w.log.LogAttrs(ctx, slog.LevelWarn, "failed to deliver publications; retrying", slog.Any("error", err), slog.Int64("source_partition", d.ID), slog.Int("attempt", w.failures))
		}
		w.memory.free()
		backoff().Wait(ctx, w.failures)
		w.failures++
	}
}

// clearFailure withdraws the failure that the worker has reported, if any.
func (w *worker) clearFailure() {
	if w.reported {
		w.reported = false
		w.logged.Reset()
		w.failure.Store(nil)
	}
}
