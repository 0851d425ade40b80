package fanout

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/follow"
	"sqsgate/gateway/sns/filter"
	"sqsgate/internal/retry"
)

const (
	// The goroutine that reads a partition evaluates filter policies of up to cheapPolicy bytes on messages of up to
	// cheapPublication bytes. Costlier filtering runs on the subscription's own goroutine.
	cheapPolicy, cheapPublication = 2 << 10, 8 << 10
	// endTimeout limits a request for a partition's end offset or for the topic's retention.
	endTimeout = 10 * time.Second
)

// backoff returns the waits between the retries of a dispatcher and its workers.
func backoff() retry.Backoff {
	return retry.Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}
}

// dispatcher reads one partition of an SNS topic, and starts a worker for each subscription that has messages to deliver.
type dispatcher struct {
	follow.Partition
	topic    *Topic
	cache    *cache
	shelf    shelf
	child    func() (context.Context, context.CancelFunc) // returns a context that is canceled with the context of Topic.Follow
	running  sync.WaitGroup                               // the goroutines that Follow waits for
	dirty    signal                                       // a checkpoint is due
	urgent   signal                                       // the next checkpoint must not wait for checkpointInterval
	relisted signal                                       // the subscriptions have changed

	mu       sync.Mutex
	started  bool // workers may be started, unless stopping is set
	stopping bool
	// tried is the partition's end offset when this dispatcher started. Messages below it may already have been delivered,
	// before a restart or by another gateway.
	tried     int64
	head      mark
	reading   bool      // the dispatcher is waiting for new messages
	lateAt    time.Time // when the dispatcher last read a message long after it was written
	ended     bool      // the partition was split, and the dispatcher has read it to its end
	confirmed confirmation
	listed    *listing
	cursors   map[uint64]*cursor
	ordered   []*cursor // the values of cursors, for the loops that run for each batch
	denied    []*cursor // the cursors whose denied signal is set
	// floor is the start offset of a subscription that has no saved offset. It can safely skip the earlier messages: the
	// list of subscriptions was refreshed after they were read, so a subscription that appears later is newer than they
	// are.
	floor   int64
	durable follow.Checkpoint
	workers int
	catchUp catchUp
	// reached holds each subscription's offset from the last time that this process served the partition. Resuming there
	// avoids counting messages twice.
	reached   map[uint64]int64
	clock     serverClock
	retention retention
}

// cursor is the position of a subscription in a partition. dispatcher.mu guards it.
type cursor struct {
	*Entry
	index int // in dispatcher.ordered
	// The next fields cache values derived from Entry. For a subscription that matches nothing, reading them from Entry
	// for each batch would take most of the CPU time.
	passes                   bool // the filter is cheap enough for the dispatcher to apply
	signature, bodySignature filter.Signature
	coveredBy                *filter.Fields // known to include the fields of the filter; may be nil
	filtersAt                int64          // the first offset that the current filter applies to

	offset int64 // all messages below this offset are processed
	since  int64 // the cursor's timestamp in the next checkpoint (see delivery.since); 0 = none
	// The messages in [c.offset, c.skipped.offset) did not match the filter policy. They count as filtered only after a
	// refresh shows that the policy is unchanged. c.base is the number of messages read before that range.
	skipped mark
	base    int64

	worker  *worker            // nil until it is needed
	stop    context.CancelFunc // cancels the worker's goroutine; nil if there is none
	stalled bool
	denied  signal          // set when a policy denies a delivery; see forgetDenials
	wrote   map[int64]int64 // the last offsets written to the queue, by partition
}

// position returns the offset of the next message that the subscription has to examine.
func (c *cursor) position() int64 { return max(c.offset, c.skipped.offset) }

// signal wakes a goroutine, now or when it next waits.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) wait(ctx context.Context) bool {
	select {
	case <-s:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func newDispatcher(ctx context.Context, t *Topic, p follow.Partition) *dispatcher {
	return &dispatcher{
		Partition: p, topic: t, cache: &t.opts.Budget.cache, dirty: make(signal, 1), urgent: make(signal, 1), relisted: make(signal, 1),
		head: mark{offset: p.Next}, cursors: make(map[uint64]*cursor), floor: max(p.Saved.Head, p.Committed), durable: p.Saved,
		child: func() (context.Context, context.CancelFunc) { return context.WithCancel(ctx) },
	}
}

// spawn starts a goroutine, and returns the function that cancels its context.
func (d *dispatcher) spawn(run func(context.Context)) context.CancelFunc {
	ctx, cancel := d.child()
	d.running.Go(func() {
		defer cancel()
		run(ctx)
	})
	return cancel
}

// run reads and dispatches new messages until ctx ends. It does not wait for the subscriptions, so a new
// subscription starts at once.
func (d *dispatcher) run(ctx context.Context) {
	tried, err := d.end(ctx)
	for failures := 0; err != nil; failures++ { // package consumer logs read errors
		if !backoff().Wait(ctx, failures) {
			return
		}
		tried, err = d.end(ctx)
	}
	d.mu.Lock()
	d.tried = tried
	d.started = true
	d.refresh()
	d.spawn(d.saveCheckpoints)
	d.mu.Unlock()
	d.dirty.send()
	for d.awaitSubscription(ctx) && d.awaitRoom(ctx) {
		batches, err := d.Log.Next(ctx)
		if errors.Is(err, io.EOF) {
			d.mu.Lock()
			d.ended = true
			d.mu.Unlock()
			d.dirty.send()
			<-ctx.Done()
		}
		for i, b := range splitBatches(batches) {
			if i > 0 && d.cache.reserve(ctx, 0, d.cache.limit) != nil {
				return
			}
			d.dispatch(&b, i > 0)
		}
	}
}

func (d *dispatcher) end(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	return d.End(ctx)
}

// stop waits for the dispatcher's goroutines, whose context has ended.
func (d *dispatcher) stop() {
	d.mu.Lock()
	d.stopping = true
	d.mu.Unlock()
	d.running.Wait()
}

// close frees what a stopped dispatcher holds, and returns the offsets of its cursors.
func (d *dispatcher) close() (reached map[uint64]int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.started {
		return d.reached
	}
	d.started = false
	d.topic.roster.leave(d)
	reached = make(map[uint64]int64, len(d.cursors))
	for _, c := range d.cursors {
		c.worker.close()
		reached[c.ID] = c.offset
	}
	d.cache.dropBelow(&d.shelf, math.MaxInt64)
	return reached
}

// awaitSubscription waits while every subscription is paused (Entry.Held). Their start offsets can
// still increase, so the dispatcher might otherwise read messages that none of them needs.
func (d *dispatcher) awaitSubscription(ctx context.Context) bool {
	for d.allHeld() {
		select {
		case <-d.relisted:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (d *dispatcher) allHeld() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	delivers := func(c *cursor) bool { return !c.Held }
	return len(d.ordered) > 0 && !slices.ContainsFunc(d.ordered, delivers)
}

// awaitRoom waits until the cache has room. It reserves none, because the dispatcher may wait
// indefinitely for its next batch.
func (d *dispatcher) awaitRoom(ctx context.Context) bool {
	if d.cache.reserve(ctx, 0, d.cache.limit) != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reading = true
	return ctx.Err() == nil
}

// dispatch caches a newly read batch, advances the read position past it, and starts the workers of the
// subscriptions that may want any of it. continues means that the batch was read together with the previous one.
func (d *dispatcher) dispatch(b *follow.Batch, continues bool) {
	k := &chunk{from: b.From, to: b.To}
	wanted := d.topic.list().count > 0
	if wanted {
		k = d.newChunk(b)
		k.continues = continues
		d.cache.add(&d.shelf, k)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refresh()
	before := d.head
	d.head = mark{b.To, before.count + int64(len(b.Messages))}
	d.reading = false
	d.noteRead(k)
	lowest := b.To
	for _, c := range d.ordered {
		waitsHere := c.stop == nil && c.position() == b.From
		if wanted && waitsHere && c.skips(k) {
			if c.skipped.offset <= c.offset {
				c.base = before.count
			}
			c.skipped = d.head
			continue
		}
		d.wake(c)
		if !c.Held {
			lowest = min(lowest, c.position())
		}
	}
	d.cache.dropBelow(&d.shelf, lowest)
	d.dirty.send()
	d.topic.moved()
}

// noteRead uses the newest message just read to update the estimate of the server's clock, and to detect that reading
// lags. d.mu is held.
func (d *dispatcher) noteRead(k *chunk) {
	if len(k.publications) == 0 {
		return
	}
	written := k.publications[len(k.publications)-1].Millis
	d.clock.observe(written)
	if d.isLate(written) {
		d.lateAt = time.Now()
	}
}

// isLate reports whether a write time, in ms, is more than lateAfter ago.
func (d *dispatcher) isLate(written int64) bool {
	return d.topic.opts.Clock.Server().Sub(time.UnixMilli(written)) > lateAfter
}

// dropPassed evicts the cached messages that no active subscription still needs. d.mu is held.
func (d *dispatcher) dropPassed() {
	lowest := d.head.offset
	for _, c := range d.ordered {
		if !c.Held {
			lowest = min(lowest, c.position())
		}
	}
	d.cache.dropBelow(&d.shelf, lowest)
}

// skips reports whether the filter policy matches no message of a chunk. It returns false if finding
// out would be expensive, or would need replaced settings.
func (c *cursor) skips(k *chunk) bool {
	if !c.passes || k.removed || k.from < c.filtersAt {
		return false
	}
	for i := range k.publications {
		p := &k.publications[i]
		ruledOut := p.signature&c.signature == 0 || c.rulesOut(p.body)
		if !ruledOut && c.Settings.mayAccept(p, k.cheap) {
			return false
		}
	}
	return true
}

// refresh creates, updates and removes cursors to match the topic's current subscriptions. d.mu is held.
func (d *dispatcher) refresh() {
	if !d.started || d.topic.list() == d.listed {
		return
	}

	listed, changes := d.topic.roster.take(d)
	d.listed = listed
	d.relisted.send()
	d.forgetDenials()
	for id, e := range changes {
		switch c := d.cursors[id]; {
		case e == nil && c == nil:
		case e == nil:
			d.removeCursor(c)
		case c == nil:
			d.updateCursor(d.addCursor(e), e)
		default:
			d.updateCursor(c, e)
		}
	}
	d.topic.moved()
}

// addCursor adds the cursor of a subscription that the dispatcher has not seen before. d.mu is held.
func (d *dispatcher) addCursor(e *Entry) *cursor {
	offset, listed := d.Saved.Cursors[e.ID]
	if !listed {
		offset = d.floor
	}
	c := &cursor{Entry: e, index: len(d.ordered), offset: max(offset, d.reached[e.ID]), since: d.Saved.Times[e.ID]}
	d.cursors[e.ID] = c
	d.ordered = append(d.ordered, c)
	d.clock.observe(c.since)
	d.retention = retention{} // a new subscription can raise the topic's retention
	return c
}

// updateCursor gives a cursor the current state of its subscription. d.mu is held.
func (d *dispatcher) updateCursor(c *cursor, e *Entry) {
	if c.Settings != e.Settings {
		d.retention = retention{}
		// Skipped messages are examined again unless they keep their filter. Those below filtersAt keep theirs for good.
		from := max(c.offset, c.filtersAt)
		if e.Settings.Err != nil || !e.Settings.filtersBy(c.Settings.Filter, d.ID, from, c.skipped.offset) {
			c.skipped = mark{}
		}
	}
	if start := e.Start(d.ID); start > c.offset {
		c.offset = start
		d.dirty.send()
	}

	c.Entry = e
	cheapFilter := e.Settings.Filter != nil && e.Settings.Err == nil && e.Settings.PolicyBytes <= cheapPolicy
	c.passes = !e.Held && cheapFilter
	c.signature = e.Settings.Filter.Signature(filter.Attributes)
	c.bodySignature = e.Settings.Filter.Signature(filter.Body)
	c.coveredBy = nil
	filtersAt := e.Settings.firstOffset(d.ID)
	if filtersAt > c.filtersAt { // The next change can forget the replaced settings only after a checkpoint.
		d.dirty.send()
		d.urgent.send()
	}
	c.filtersAt = filtersAt
	d.wake(c)
}

// removeCursor removes the cursor of a deleted subscription. d.mu is held.
func (d *dispatcher) removeCursor(c *cursor) {
	delete(d.cursors, c.ID)
	last := len(d.ordered) - 1
	d.ordered[last].index = c.index
	d.ordered[c.index] = d.ordered[last]
	d.ordered = slices.Delete(d.ordered, last, last+1)

	if c.stop != nil {
		c.stop() // the worker closes its writer
	} else {
		c.worker.close()
	}
	d.dirty.send()
}

// passed reports whether a caller can stop waiting for a subscription to deliver the message at an offset: the message
// is processed, or the subscription is failing, paused or far behind. It adds the last offsets written to the
// subscribed queue to the map. owed is that of Topic.Await.
func (d *dispatcher) passed(id uint64, offset int64, wrote map[int64]int64) (_ bool, owed int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refresh()
	c := d.cursors[id]
	switch {
	case !d.started:
		return false, owedIfUnknown
	case c == nil:
		return true, 0
	}
	for partition, last := range c.wrote {
		wrote[partition] = max(wrote[partition], last)
	}

	if !c.Held && c.isHealthy() {
		owed = max(0, offset+1-c.position())
	}
	return c.position() > offset || c.stalled || c.Held || c.worker.lags(), owed
}

// addPositions adds this partition to each subscription's positions. It reports whether any of them follows messages that
// were skipped by an unconfirmed filter policy.
func (d *dispatcher) addPositions(positions map[uint64]map[int64]int64) (unconfirmed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refresh()
	for id, byPartition := range positions {
		if c := d.cursors[id]; c != nil {
			byPartition[d.ID] = c.position()
			unconfirmed = unconfirmed || c.position() > c.offset
		}
	}
	return unconfirmed
}

// addLags adds this partition's pending messages to each subscription's lag.
func (d *dispatcher) addLags(ctx context.Context, statuses map[uint64]*Status) (err error) {
	waits := d.topic.opts.FIFO && len(d.Unfinished()) > 0 // a child partition is not read before its ancestors
	d.mu.Lock()
	caughtUp := d.reading && d.head.offset >= d.tried
	atEnd := d.ended || (caughtUp && !waits)
	d.mu.Unlock()
	var end int64
	if !atEnd {
		if end, err = d.end(ctx); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, s := range statuses {
		c := d.cursors[id]
		if c == nil {
			continue
		}
		lag := max(end, d.head.offset) - c.position()
		if lag <= 0 {
			continue
		}
		s.Lag += lag
		if c.worker == nil {
			continue
		}
		if oldest := c.worker.oldest.Load(); oldest > 0 && (s.Oldest.IsZero() || oldest < s.Oldest.UnixMilli()) {
			s.Oldest = time.UnixMilli(oldest)
		}
	}
	return nil
}
