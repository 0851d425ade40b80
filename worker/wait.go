package worker

import (
	"context"
	"time"
)

// After [Wait], the Worker asks the queue to pause the message, and forgets it. It keeps the message for another call
// (kept.go) in two cases:
//
//   - The call was shared, so another message may be at fault.
//   - The server rejects the pause. The Worker repeats the request after each failure, because the server may have
//     been upgraded.
//
// The rate of the calls in an outage is the subject of outage.go.

const (
	// maxPause is the limit up to which the queue lengthens the pauses of a message that fails while others succeed.
	maxPause = 8 * time.Second
	// pauseCount is the system attribute of a message that has paused before.
	pauseCount = "ApproximatePauseCount"
)

func (d *delivery) waits() bool { return d.outcome.kind == kindWait }

// needsSmallerCall reports whether d has got Wait in a shared call.
func (d *delivery) needsSmallerCall() bool { return d.waits() && d.partSize > 0 }

// waitingIn returns the messages of a call that must wait. In a FIFO group, the first one that is not deleted decides
// for its successors too.
func waitingIn(batch []*delivery) (waiting []*delivery) {
	firstLeft := map[string]*delivery{} // by group
	for _, d := range batch {
		decisive, follows := firstLeft[d.message.GroupID]
		if !follows {
			decisive = d
		}
		if d.queue.fifo && !decisive.outcome.deletes() {
			firstLeft[d.message.GroupID] = decisive
		}
		if decisive.waits() {
			waiting = append(waiting, d)
		}
	}
	return waiting
}

// pause returns d to the queue without counting its receive. It reports whether the Worker is rid of d. That is so even
// after an unanswered request, because another Worker may then have the message.
func (w *Worker) pause(ctx context.Context, d *delivery) (left bool) {
	err := w.undoReceive(ctx, d, w.longestPause(), settleDeadline(d.end))
	isRejected := permanent(err)
	if err != nil && !isRejected {
		w.failed(ctx, d, d.outcome, err)
		return true
	}

	w.notePauseResponse(isRejected)
	return !isRejected
}

// longestPause returns the limit for a pause that begins now. While nothing succeeds, it is short, so that the Worker
// has a message with which it can notice a repair.
func (w *Worker) longestPause() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.health.keepsFailing() {
		return probeInterval
	}
	return maxPause
}

func (w *Worker) notePauseResponse(isRejected bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.health.rejectsPauses != isRejected {
		w.health.rejectsPauses = isRejected
		w.changedLocked() // The mode may have changed.
	}
}
