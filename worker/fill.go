package worker

import (
	"context"
	"slices"
	"time"
)

// This file decides which messages share a call. Heads wait in inventory.ready. One that needs a call of its own takes
// the next free handler. The others wait until they fill a batch, or until one of them is due. Messages that have
// paused are likely to fail again, so they share no batch with new ones.

const (
	// fifoLull is how long a FIFO batch waits for a further response, if one of its groups has a backlog.
	fifoLull = 50 * time.Millisecond
	// maxBusyGroups is the most late groups that do not yet count as a backlog of many.
	maxBusyGroups = 10
	// busyWaitDivisor gives the part of the handler's running time for which a busy group waits for other messages.
	busyWaitDivisor = 10
	// firstSuspicion is the receive count from which a message is a suspect: it may be what fails its batches.
	firstSuspicion = 4
	// survivorsPerSuspect is how many suspects a Worker must survive before its calls take one more.
	survivorsPerSuspect = 10
)

// load is an amount of messages.
type load struct{ messages, bytes int }

func (l load) plus(other load) load { return load{l.messages + other.messages, l.bytes + other.bytes} }

func (l load) exceeds(limit load) bool { return l.messages > limit.messages || l.bytes > limit.bytes }

// filling is the state of the next shared call. Worker.mu guards it.
type filling struct {
	expected load        // of each future message: the highest in the last response
	lastLate time.Time   // when the last late message arrived
	recent   []string    // the groups of the last late heads in batches
	survived int         // suspects whose handlers have returned
	flushed  time.Time   // Messages that were received until then are due.
	lastCall bool        // The shutdown is running out of time, so all messages are due, and wait for no handler.
	timer    *time.Timer // starts the batch when it is due; nil if none is filling
}

// batchLimit returns the size of a full batch.
func (w *Worker) batchLimit() load {
	if w.state.Load().maxReceives == 1 { // Every receive is the last.
		return load{1, w.shape.limit.bytes}
	}
	return w.shape.limit
}

// load returns how much of a batch d takes up, which is at most the whole.
func (d *delivery) load(limit load) load {
	if d.alone {
		return limit
	}
	return load{min(d.weight, limit.messages), min(d.bytes, limit.bytes)}
}

func (d *delivery) isSuspect() bool { return d.message.ReceiveCount >= firstSuspicion }

// weightLocked returns for how many messages of a batch the received message d counts.
//
// A call that ends the process cannot be divided. But a new Worker follows each crash, so a Worker begins with one
// suspect in a call, which frees the culprit's neighbors. The backlog of an outage soon fills its batches again.
func (w *Worker) weightLocked(d *delivery) int {
	perCall := w.shape.limit.messages
	if d.isSuspect() {
		perCall = min(perCall, 1+w.filling.survived/survivorsPerSuspect)
	}
	if d.paused {
		perCall = min(perCall, w.retries.batchSize)
	}
	return w.shape.limit.messages / perCall
}

// queued returns how long a FIFO message was in the queue before its first receive, and 0 for other messages.
func (d *delivery) queued() time.Duration {
	if !d.queue.fifo {
		return 0
	}
	return max(d.message.FirstReceived.Sub(d.message.Sent), 0)
}

// isLate reports whether d has spent BulkWait in a FIFO queue, which shows that its group has a backlog.
func (w *Worker) isLate(d *delivery) bool { return d.queue.fifo && d.queued() >= w.opts.BulkWait }

// needsOwnCallLocked reports whether the received message d must be kept from its neighbors. A call that ends the
// process or never returns cannot be divided.
func (w *Worker) needsOwnCallLocked(d *delivery) bool {
	isLast := w.state.Load().lastReceive(d.message.ReceiveCount, d.queue)
	stillHangs := w.occupied[d.message.ID] > 0
	return !w.shape.pools || isLast || stillHangs
}

// noteArrivalLocked prepares the messages of a response for batches.
func (w *Worker) noteArrivalLocked(list []*delivery) {
	limit := w.batchLimit()
	hasFewGroups := len(slices.Compact(slices.Sorted(slices.Values(w.filling.recent)))) <= maxBusyGroups
	expected := load{1, 1}
	for _, d := range list {
		d.bytes = d.message.size()
		d.weight = w.weightLocked(d)
		d.alone = w.needsOwnCallLocked(d)
		if w.isLate(d) {
			d.busy = hasFewGroups && slices.Contains(w.filling.recent, d.message.GroupID)
			w.filling.lastLate = d.received
		}

		l := d.load(limit)
		expected = load{max(expected.messages, l.messages), max(expected.bytes, l.bytes)}
	}
	w.filling.expected = expected
}

// roomLocked returns how many more messages the free handlers can be expected to take. It is negative if messages wait for a handler.
func (w *Worker) roomLocked() int {
	limit := w.batchLimit()
	var waiting load
	for _, head := range w.ready {
		if head.alone {
			waiting = waiting.plus(limit)
			continue
		}
		for _, d := range w.runLocked(head) {
			waiting = waiting.plus(d.load(limit))
		}
	}

	batches := w.opts.Concurrency - w.active - w.idleHandlersLocked()
	byCount := (batches*limit.messages - waiting.messages) / min(w.filling.expected.messages, limit.messages)
	byBytes := (int64(batches)*int64(limit.bytes) - int64(waiting.bytes)) / int64(w.filling.expected.bytes)
	return int(min(int64(byCount), byBytes))
}

// takeRunsLocked removes the next batch from the ready messages. If that is still filling, it sets the timer and returns nil.
func (w *Worker) takeRunsLocked(ctx context.Context) []run {
	if at := slices.IndexFunc(w.ready, func(d *delivery) bool { return d.alone }); at >= 0 {
		runs := w.ownCallLocked(w.ready[at])
		w.ready = slices.Delete(w.ready, at, at+1)
		return runs
	}

	q := w.state.Load() // Both passes must see the same policy.
	soonest := w.opts.BulkWait
	oldestHasPaused := w.ready[0].paused
	for _, paused := range []bool{oldestHasPaused, !oldestHasPaused} {
		candidates := slices.DeleteFunc(slices.Clone(w.ready), func(d *delivery) bool { return d.paused != paused })
		heads, messages, full := w.measureBatchLocked(q, candidates)
		wait := w.waitLocked(candidates)
		if heads > 0 && (full || wait <= 0) {
			return w.takeBatchLocked(q, candidates[:heads], messages)
		}
		soonest = min(soonest, wait)
	}
	w.filling.timer = w.startLater(ctx, soonest)
	return nil
}

// takeBatchLocked removes heads from the ready messages, and returns their runs, cut to a total of messages.
// They are the first ready heads of their kind, paused or new.
func (w *Worker) takeBatchLocked(q *queueState, heads []*delivery, messages int) []run {
	runs := w.sharedCallLocked(q, heads, messages)
	for _, head := range heads {
		if w.isLate(head) {
			w.filling.recent = append(w.filling.recent, head.message.GroupID)
		}
	}
	excess := len(w.filling.recent) - 2*maxBusyGroups
	w.filling.recent = slices.Delete(w.filling.recent, 0, max(excess, 0))

	end := slices.Index(w.ready, heads[len(heads)-1]) + 1
	otherKind := slices.DeleteFunc(w.ready[:end], func(d *delivery) bool { return d.paused == heads[0].paused })
	w.ready = slices.Delete(w.ready, len(otherKind), end)
	return runs
}

// sharedCallLocked returns the runs of heads, cut to a total of messages.
func (w *Worker) sharedCallLocked(q *queueState, heads []*delivery, messages int) []run {
	runs := make([]run, len(heads))
	for i, head := range heads {
		r := w.bulkRunLocked(q, head)
		runs[i] = slices.Clone(r[:min(len(r), messages)])
		messages -= len(runs[i])
	}
	return runs
}

// measureBatchLocked returns how many of the candidates fit into one batch, and how many messages of their runs.
func (w *Worker) measureBatchLocked(q *queueState, candidates []*delivery) (heads, messages int, full bool) {
	limit := w.batchLimit()
	var batch load
	for _, head := range candidates {
		for _, d := range w.bulkRunLocked(q, head) {
			larger := batch.plus(d.load(limit))
			if larger.exceeds(limit) {
				return heads, messages, true
			}
			batch = larger
			messages++
			if d == head {
				heads++
			}
		}
	}
	return heads, messages, batch.plus(w.filling.expected).exceeds(limit)
}

// bulkRunLocked returns the messages that may share a batch with head, beginning with head.
func (w *Worker) bulkRunLocked(q *queueState, head *delivery) run {
	r := w.runLocked(head)
	if q.receivesSingly() { // The policy may be newer than the receive.
		return r[:1]
	}
	return r
}

// waitLocked returns how much longer the candidates for a batch wait for more.
func (w *Worker) waitLocked(candidates []*delivery) time.Duration {
	wait := w.opts.BulkWait
	for _, d := range candidates {
		wait = min(wait, w.patienceLocked(d)-time.Since(d.received))
	}
	return wait
}

// patienceLocked returns for how long after its receive the head d waits for a batch to fill.
//
// SQS returns nothing of a FIFO group while the Worker holds a part of it, so every wait delays the whole group. The
// time in the queue therefore counts towards BulkWait. A late message has none left, but a backlog of many groups
// should fill its batches, so it waits while other late ones keep arriving. The responses to extra receives are on their
// way, however distant the server. If only a few groups are late, one that comes round again hardly waits, and so keeps
// the pace of a Handler.
func (w *Worker) patienceLocked(d *delivery) time.Duration {
	switch {
	case w.filling.lastCall, !d.received.After(w.filling.flushed):
		return 0
	case !w.isLate(d):
		return w.opts.BulkWait - d.queued()
	}

	patience := w.opts.BulkWait
	if w.extraReceives == 0 {
		patience = min(patience, w.filling.lastLate.Sub(d.received)+fifoLull)
	}
	if d.busy {
		patience = min(patience, (w.jobTime / busyWaitDivisor).Truncate(time.Millisecond)) // Timers are no finer.
	}
	return patience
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

// startLater starts the batches that are due after a delay.
func (w *Worker) startLater(ctx context.Context, delay time.Duration) *time.Timer {
	return time.AfterFunc(delay, func() { w.startAfter(ctx, func() {}) })
}

// flush makes the messages that the Worker holds due.
func (w *Worker) flush(ctx context.Context) {
	w.startAfter(ctx, func() { w.filling.flushed = time.Now() })
}

// makeLastCall stops the messages that the Worker holds from waiting for running handlers. See mayStartLocked.
func (w *Worker) makeLastCall(ctx context.Context) {
	w.startAfter(ctx, func() { w.filling.lastCall = true })
}
