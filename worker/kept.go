package worker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// A kept message has got Wait, and stays in the Worker for another call (see wait.go). It waits for a handler as a new
// message does, and its lease is renewed. Kept heads share no batch with new ones.
//
// The messages that are left of one failed batch occupy one handler even between their calls, so the Worker receives
// that much less. It therefore never holds more than its handlers could, which matters where each restart costs them
// an attempt. Where messages can pause, the rests of several batches share a handler, as far as they fit into one
// batch. Otherwise a few failing messages in each batch would take all handlers from the healthy ones.

// kept is the state of the kept messages. Worker.mu guards it.
type kept struct {
	heads  []*delivery       // without a handler, in the order of delivery.due
	jobs   map[*job]struct{} // that have kept messages in a handler, and are not stuck
	inJobs int               // heads in a handler, or being settled
	timer  *time.Timer       // starts the first head when it is due; may be nil

	lastOrigin int // the highest delivery.origin
	gauged     int // this Worker's share of the metric
}

// batches returns the number of failed batches of which heads are left, with or without a handler.
func (k *kept) batches() int {
	origins := map[int]bool{}
	for _, d := range k.heads {
		origins[d.origin] = true
	}
	for j := range k.jobs {
		for _, r := range j.runs {
			origins[r[0].origin] = true
		}
	}
	return len(origins)
}

// keptLoadLocked returns the amount of kept messages, with or without a handler.
func (w *Worker) keptLoadLocked() (total load) {
	add := func(list []*delivery) {
		for _, d := range list {
			total = total.plus(load{1, d.bytes})
		}
	}
	for _, head := range w.kept.heads {
		add(w.runLocked(head))
	}
	for j := range w.kept.jobs {
		add(j.batch)
	}
	return total
}

// idleHandlersLocked returns the number of handlers that the kept messages occupy without using them.
func (w *Worker) idleHandlersLocked() int {
	occupied := w.kept.batches()
	if occupied > 1 && !w.health.rejectsPauses {
		total := w.keptLoadLocked()
		limit := w.batchLimit()
		filled := 1 + max((total.messages-1)/limit.messages, (total.bytes-1)/limit.bytes) // rounded up
		occupied = min(occupied, filled)
	}
	return max(occupied-len(w.kept.jobs), 0)
}

// release stops counting the kept heads of j.
func (k *kept) release(j *job) {
	k.inJobs -= j.keptHeads
	j.keptHeads = 0
}

// firstDueFrom returns the index of the first head that is not due before t.
func (k *kept) firstDueFrom(t time.Time) int {
	at, _ := slices.BinarySearchFunc(k.heads, t, func(d *delivery, t time.Time) int { return d.due.Compare(t) })
	return at
}

// wasKept reports whether the Worker has ever kept d for another call.
func (d *delivery) wasKept() bool { return d.origin > 0 }

// keep makes runs wait for another call. Their leases must be running. It returns those that must go back to the queue
// instead.
func (w *Worker) keep(ctx context.Context, j *job, runs []run) (refused []run) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if j.stuck || w.receivesEnded.Load() {
		return runs
	}
	w.kept.release(j)
	w.kept.lastOrigin++
	now := time.Now()
	for _, r := range slices.Backward(runs) { // Each goes before the heads that are due at the same time.
		if slices.ContainsFunc(r, isLost) {
			refused = append(refused, r)
			continue
		}

		head := r[0]
		head.due = w.dueLocked(head, now)
		w.kept.heads = slices.Insert(w.kept.heads, w.kept.firstDueFrom(head.due), head)
		for _, d := range r {
			w.leaveJobLocked(d)
		}
	}
	w.startLocked(ctx)
	return refused
}

// dueLocked returns the time from which head, which has just got Wait, may have its next call.
func (w *Worker) dueLocked(head *delivery, now time.Time) time.Time {
	switch {
	case head.needsSmallerCall():
		// The parts of a part keep its place. So a message soon fails alone, which is what reveals an outage.
		return cmp.Or(head.due, now)
	case w.health.inOutage: // The probes set the pace, and all heads are due when the outage ends.
		head.pauses = backoff{}
		return now
	}
	return now.Add(head.pauses.advance())
}

// leaveJobLocked makes d a waiting message again. After a shared call, its weight makes the next one smaller.
func (w *Worker) leaveJobLocked(d *delivery) {
	if d.partSize > 0 {
		d.weight = max(d.weight, w.shape.limit.messages/d.partSize)
	}
	d.outcome = Unfinished() // A handler may return anything for the successors of a waiting message.
	d.skipped = false
	d.partSize = 0
	d.origin = cmp.Or(d.origin, w.kept.lastOrigin)
	d.stage = waiting
	d.job = nil
	d.run = nil
}

// mayStartKeptLocked reports whether kept heads are waiting, and may have another handler. Their calls may hang, so
// they leave half of the handlers to new messages, unless they occupy those anyway.
func (w *Worker) mayStartKeptLocked() bool {
	if len(w.kept.heads) == 0 || !w.mayStartLocked() || w.filling.lastCall {
		return false
	}
	return len(w.kept.jobs) < w.opts.Concurrency/2 || w.idleHandlersLocked() > 0
}

// startKeptLocked starts handlers for the kept heads that are due, except in an outage.
func (w *Worker) startKeptLocked(ctx context.Context) {
	k := &w.kept
	if k.timer != nil {
		k.timer.Stop()
		k.timer = nil
	}

	for !w.health.inOutage && w.mayStartKeptLocked() {
		due := k.heads[:k.firstDueFrom(time.Now().Add(time.Nanosecond))]
		if len(due) == 0 {
			k.timer = w.startLater(ctx, time.Until(k.heads[0].due))
			break
		}

		runs := w.nextCallLocked(due)
		k.heads = slices.Delete(k.heads, 0, len(runs))
		w.startKeptJobLocked(ctx, runs)
	}
	w.gaugeKeptLocked()
}

// nextCallLocked returns the runs of as many of the first heads as fit into one call.
func (w *Worker) nextCallLocked(heads []*delivery) []run {
	if heads[0].alone {
		return w.ownCallLocked(heads[0])
	}
	q := w.state.Load()
	fitting, messages, _ := w.measureBatchLocked(q, heads)
	return w.sharedCallLocked(q, heads[:fitting], messages)
}

// probeKept starts the call of an outage on a server that rejects pauses. It takes the head that has failed least
// often, which has the best chance.
func (w *Worker) probeKept(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if !w.mayStartKeptLocked() {
		return
	}
	best := slices.MinFunc(w.kept.heads, func(a, b *delivery) int { return cmp.Compare(a.failures, b.failures) })
	w.kept.heads = slices.DeleteFunc(w.kept.heads, func(d *delivery) bool { return d == best })
	w.startKeptJobLocked(ctx, w.ownCallLocked(best))
}

func (w *Worker) startKeptJobLocked(ctx context.Context, runs []run) {
	j, handling := newJob(ctx, runs)
	j.keptHeads = len(runs)
	w.kept.inJobs += len(runs)
	w.kept.jobs[j] = struct{}{}
	w.startJobLocked(ctx, handling, j)
}

// returnKept returns the kept messages to the queue without counting their receives, so that other Workers get them.
// The heads pause, even if they have not failed alone. Otherwise they would precede new messages, and if they are at
// fault, the outage would last for one probe each.
func (w *Worker) returnKept(ctx context.Context) {
	isNew := func(d *delivery) bool { return !d.wasKept() }

	var calls sync.WaitGroup
	for _, d := range w.takeWaiting(isNew) {
		calls.Go(func() {
			d.stopRenewals()
			hasPaused := !d.due.IsZero() && w.pause(ctx, d)
			if hasPaused {
				w.metrics.returned.Inc()
			} else {
				w.returnUnhandled(ctx, []*delivery{d}, true)
			}
		})
	}
	calls.Wait()
}

// gaugeKeptLocked brings the metric up to date. It leaves out the brief stay of a failed batch's parts on sqsgate.
func (w *Worker) gaugeKeptLocked() {
	k := &w.kept
	count := 0
	if w.health.rejectsPauses {
		count = len(k.heads) + k.inJobs
	}

	for ; k.gauged < count; k.gauged++ {
		w.metrics.waiting.Inc()
	}
	for ; k.gauged > count; k.gauged-- {
		w.metrics.waiting.Dec()
	}
}
