package worker

import (
	"context"
	"math/bits"
	"slices"
	"time"
)

// The messages for a BulkHandler wait in inventory.ready until they fill a batch, or until one of them is due.

const (
	// maxBulkRequested limits the messages that the receives of a backlog ask for at once. Their sizes are unknown, so
	// this bounds the memory if large messages follow small ones.
	maxBulkRequested = 250
	// firstOwnCall is the first receive count at which a message gets a call of its own. The next are its doubles.
	firstOwnCall = 4
	// fifoLull is how long a FIFO batch waits for a further response, if one of its groups has a backlog.
	fifoLull = 50 * time.Millisecond
)

// load is an amount of messages.
type load struct{ messages, bytes int }

func (l load) plus(other load) load { return load{l.messages + other.messages, l.bytes + other.bytes} }

func (l load) exceeds(limit load) bool { return l.messages > limit.messages || l.bytes > limit.bytes }

// filling is the state of the next batch of a BulkHandler. Worker.mu guards it.
type filling struct {
	expected    load        // of each future message: the highest in the last response
	lastArrival time.Time   // of a response with messages
	flushed     time.Time   // Messages that were received until then are due.
	lastCall    bool        // The shutdown is running out of time, so all messages are due, and wait for no handler.
	timer       *time.Timer // starts the batch when it is due; nil if none is filling
}

// bulkLimit returns the size of a full batch.
func (w *Worker) bulkLimit() load {
	if w.state.Load().maxReceives == 1 { // Every receive is the last.
		return load{1, w.opts.BulkBytes}
	}
	return load{w.opts.BulkSize, w.opts.BulkBytes}
}

// load returns how much of a batch d takes up, which is at most the whole.
func (d *delivery) load(limit load) load {
	if d.alone {
		return limit
	}
	return load{1, min(d.bytes, limit.bytes)}
}

// needsOwnCallLocked reports whether the received message d must be kept from its neighbors, one of which may fail every batch.
func (w *Worker) needsOwnCallLocked(d *delivery) bool {
	count := d.message.ReceiveCount
	isLast := w.state.Load().lastReceive(count, d.queue)
	stillHangs := w.occupied[d.message.ID] > 0
	// A failed batch returns as a whole, possibly forever. Only some receives split it, so that the backlog
	// of a long outage is still handled in batches.
	keepsFailing := count >= firstOwnCall && bits.OnesCount(uint(count)) == 1

	return isLast || stillHangs || keepsFailing
}

// noteBulkArrivalLocked prepares the messages of a response for batches.
func (w *Worker) noteBulkArrivalLocked(list []*delivery) {
	limit := w.bulkLimit()
	expected := load{1, 1}
	for _, d := range list {
		d.bytes = d.message.size()
		d.alone = w.needsOwnCallLocked(d)

		l := d.load(limit)
		expected = load{max(expected.messages, l.messages), max(expected.bytes, l.bytes)}
	}

	w.filling.expected = expected
	w.filling.lastArrival = time.Now()
}

// bulkRoomLocked returns how many more messages the batches of the free handlers can be expected to take.
func (w *Worker) bulkRoomLocked() int {
	limit := w.bulkLimit()
	var waiting load
	for _, head := range w.ready {
		for _, d := range w.runLocked(head) {
			waiting = waiting.plus(d.load(limit))
		}
	}

	batches := w.opts.Concurrency - w.active
	byCount := (batches*limit.messages - waiting.messages) / min(w.filling.expected.messages, limit.messages)
	byBytes := (int64(batches)*int64(limit.bytes) - int64(waiting.bytes)) / int64(w.filling.expected.bytes)
	return int(min(int64(byCount), byBytes))
}

// takeBulkLocked removes the next batch from the ready messages. If that is still filling, it sets the timer and returns nil.
func (w *Worker) takeBulkLocked(ctx context.Context) []run {
	if at := slices.IndexFunc(w.ready, func(d *delivery) bool { return d.alone }); at >= 0 {
		alone := w.ready[at]
		w.ready = slices.Delete(w.ready, at, at+1)
		return []run{{alone}}
	}

	q := w.state.Load() // Both passes must see the same policy.
	heads, messages, full := w.measureBatchLocked(q)
	if wait := time.Until(w.dueLocked()); !full && wait > 0 {
		w.filling.timer = time.AfterFunc(wait, func() { w.startAfter(ctx, func() {}) })
		return nil
	}

	runs := make([]run, heads)
	for i, head := range w.ready[:heads] {
		r := w.bulkRunLocked(q, head)
		runs[i] = slices.Clone(r[:min(len(r), messages)])
		messages -= len(runs[i])
	}
	w.ready = slices.Delete(w.ready, 0, heads)
	return runs
}

// measureBatchLocked returns how many of the ready heads fit into one batch, and how many messages of their runs.
func (w *Worker) measureBatchLocked(q *queueState) (heads, messages int, full bool) {
	limit := w.bulkLimit()
	var batch load
	for _, head := range w.ready {
		for _, d := range w.bulkRunLocked(q, head) {
			larger := batch.plus(d.load(limit))
			if larger.exceeds(limit) {
				return heads, batch.messages, true
			}
			batch = larger
			if d == head {
				heads++
			}
		}
	}
	return heads, batch.messages, batch.plus(w.filling.expected).exceeds(limit)
}

// bulkRunLocked returns the messages that may share a batch with head, beginning with head.
func (w *Worker) bulkRunLocked(q *queueState, head *delivery) run {
	r := w.runLocked(head)
	if q.receivesSingly() { // The policy may be newer than the receive.
		return r[:1]
	}
	return r
}

// dueLocked returns when the ready messages stop waiting for more.
//
// SQS returns nothing of a FIFO group while the Worker holds a part of it, so a few busy groups never fill a batch, and
// would advance by only one receive per BulkWait. If a message has already spent that long in the queue, the batch
// therefore waits only while responses keep arriving. Those to extra receives are on their way, however distant the server.
func (w *Worker) dueLocked() time.Time {
	oldest := time.Now()
	backlog := false
	for _, d := range w.ready {
		if d.received.Before(oldest) {
			oldest = d.received
		}
		backlog = backlog || d.queue.fifo && d.message.FirstReceived.Sub(d.message.Sent) >= w.opts.BulkWait
	}

	due := oldest.Add(w.opts.BulkWait)
	lull := w.filling.lastArrival.Add(fifoLull)
	switch {
	case w.filling.lastCall, !oldest.After(w.filling.flushed):
		return oldest
	case backlog && w.extraReceives == 0 && lull.Before(due):
		return lull
	}
	return due
}

func (f *filling) stopTimer() {
	if f.timer != nil {
		f.timer.Stop()
		f.timer = nil
	}
}

// startAfter applies changeLocked, and starts the batches that are then due.
func (w *Worker) startAfter(ctx context.Context, changeLocked func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	changeLocked()
	w.startLocked(ctx)
}

// flush makes the messages that the Worker holds due.
func (w *Worker) flush(ctx context.Context) {
	w.startAfter(ctx, func() { w.filling.flushed = time.Now() })
}

// makeLastCall stops the messages that the Worker holds from waiting for running handlers. See mayStartLocked.
func (w *Worker) makeLastCall(ctx context.Context) {
	w.startAfter(ctx, func() { w.filling.lastCall = true })
}
