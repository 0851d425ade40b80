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
	handle    string
	seconds   int32 // new visibility timeout; unused by deletes
	result    chan error
	abandoned atomic.Bool // the caller no longer waits for the result
}

// batcher combines single deletes or visibility changes into batch calls.
type batcher struct {
	queued chan *entry
	// call returns the errors of the failed entries, keyed by their index in the batch.
	call func(ctx context.Context, batch []*entry) (failed map[string]*entryError, err error)
}

func newBatcher(call func(context.Context, []*entry) (map[string]*entryError, error)) *batcher {
	return &batcher{queued: make(chan *entry, maxQueued), call: call}
}

// senders returns how many batch calls of one kind may be in flight. Entries queue up
// while all senders are busy, so batches form without a linger timer. The number is
// kept low enough that each sender fills two batches when all handlers return at once.
func senders(concurrency int) int {
	return min(max(concurrency/(2*maxBatch), minSenders), maxSenders)
}

// run sends queued entries until ctx ends.
func (b *batcher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-b.queued:
			if batch := b.gather(first); len(batch) > 0 {
				b.send(ctx, batch)
			}
		}
	}
}

// gather builds a batch from the queued entries. It skips abandoned entries, because a
// late renewal would apply to another receiver's lease, or to none.
func (b *batcher) gather(first *entry) []*entry {
	batch := make([]*entry, 0, maxBatch)
	for e := first; ; {
		if !e.abandoned.Load() {
			batch = append(batch, e)
		}
		if len(batch) == maxBatch {
			return batch
		}
		select {
		case e = <-b.queued:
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
		if f, ok := failed[strconv.Itoa(i)]; ok && err == nil {
			result = f
		}
		e.result <- result // buffered
	}
}

// do queues one change and waits for its result.
func (b *batcher) do(ctx context.Context, handle string, seconds int32) error {
	e := &entry{handle: handle, seconds: seconds, result: make(chan error, 1)}
	select {
	case b.queued <- e:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-e.result:
		return err
	case <-ctx.Done():
		e.abandoned.Store(true)
		return ctx.Err()
	}
}
