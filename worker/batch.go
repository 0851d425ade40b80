package worker

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	minSenders = 2
	maxSenders = 16
	// callTimeout limits one SQS call, including the SDK's own retries.
	callTimeout = 15 * time.Second
	maxQueued   = 100
)

// entry is one message of a batch call.
type entry struct {
	handle  string
	seconds int32 // new visibility timeout; unused by deletes
	result  chan error
	claimed atomic.Bool
}

// claim succeeds only once: either for a sender that takes e, or for a caller that abandons it.
func (e *entry) claim() bool { return e.claimed.CompareAndSwap(false, true) }

// batcher combines single deletes or visibility changes into batch calls.
type batcher struct {
	queued chan *entry
	// overdue has the second attempts. It has its own senders, because silent calls can occupy all others.
	overdue chan *entry
	// call returns the errors of the failed entries, keyed by their index in the batch, or the error of the whole call.
	call func(ctx context.Context, batch []*entry) (failed map[string]*entryError, err error)
}

func newBatcher(call func(context.Context, []*entry) (map[string]*entryError, error)) *batcher {
	return &batcher{queued: make(chan *entry, maxQueued), overdue: make(chan *entry, maxQueued), call: call}
}

// senders returns how many calls may be in flight for each queue of a batcher. Entries queue up
// while all senders are busy, so batches form without a linger timer. The number is
// kept low enough that each sender fills two batches when all handlers return at once.
func senders(concurrency int) int {
	return min(max(concurrency/(2*maxBatch), minSenders), maxSenders)
}

// run sends the entries of b.queued or b.overdue until ctx ends.
func (b *batcher) run(ctx context.Context, queue <-chan *entry) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-queue:
			if batch := gather(first, queue); len(batch) > 0 {
				b.send(ctx, batch)
			}
		}
	}
}

// gather builds a batch from the queued entries. It skips abandoned entries, because a
// late renewal would apply to another receiver's lease, or to none.
func gather(first *entry, queue <-chan *entry) []*entry {
	batch := make([]*entry, 0, maxBatch)
	for e := first; ; {
		if e.claim() {
			batch = append(batch, e)
		}
		if len(batch) == maxBatch {
			return batch
		}
		select {
		case e = <-queue:
		default:
			return batch
		}
	}
}

func (b *batcher) send(ctx context.Context, batch []*entry) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	failed, err := b.call(ctx, batch)
	for i, e := range batch {
		result := err
		if f, ok := failed[strconv.Itoa(i)]; ok {
			result = f
		}
		e.result <- result // buffered
	}
}

// do queues one change and waits for its result. leaseEnd is when the message's lease expires.
//
// A call can stay silent for longer than the lease lasts. So if half of the remaining lease
// passes without a response, do sends the change again, and succeeds if either call does. It
// waits for both, because the first may only be slow, and could undo the caller's next change.
func (b *batcher) do(ctx context.Context, handle string, seconds int32, leaseEnd time.Time) error {
	patience := ctx
	if left := time.Until(leaseEnd); left > 0 {
		var cancel context.CancelFunc
		patience, cancel = context.WithTimeout(ctx, left/2)
		defer cancel()
	}

	first := enqueue(patience, b.queued, handle, seconds)
	select {
	case err := <-first.result:
		return err
	case <-patience.Done():
	}
	if ctx.Err() != nil {
		return first.wait(ctx)
	}

	firstWasSent := !first.claim()
	secondErr := enqueue(ctx, b.overdue, handle, seconds).wait(ctx)
	if firstWasSent && first.wait(ctx) == nil {
		return nil
	}
	return secondErr
}

// enqueue queues one change. If ctx ends first, the entry never gets a result.
func enqueue(ctx context.Context, queue chan<- *entry, handle string, seconds int32) *entry {
	e := &entry{handle: handle, seconds: seconds, result: make(chan error, 1)}
	select {
	case queue <- e:
	case <-ctx.Done():
	}
	return e
}

// wait returns the result of e. If there is none when ctx ends, it abandons e.
func (e *entry) wait(ctx context.Context) error {
	select {
	case err := <-e.result:
		return err
	case <-ctx.Done():
	}

	select {
	case err := <-e.result:
		return err
	default:
		e.claim()
		return ctx.Err()
	}
}
