package worker

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	minSenders        = 2
	maxSenders        = 16
	handlersPerSender = 15
	// callTimeout limits one SQS call, including the SDK's own retries.
	callTimeout = 15 * time.Second
	maxQueued   = 100
)

// change is the delete or visibility change of one message.
type change struct {
	handle  string
	seconds int32 // new visibility timeout; unused by deletes
}

// entry is up to maxBatch changes that must share a call. They have one result.
type entry struct {
	changes []change
	result  chan error
	claimed atomic.Bool
}

// claim succeeds only once: either for a sender that takes e, or for a caller that abandons it.
func (e *entry) claim() bool { return e.claimed.CompareAndSwap(false, true) }

// batcher combines single deletes or visibility changes into batch calls.
type batcher struct {
	senders int           // calls in flight, for each of the two queues
	linger  time.Duration // how long a call waits for another entry

	queued chan *entry
	// overdue has the second attempts. It has its own senders, because silent calls can occupy all others.
	overdue chan *entry
	// call returns the errors of the failed changes, keyed by their index in the batch, or the error of the whole call.
	call func(ctx context.Context, batch []change) (failed map[string]*entryError, err error)
}

func newBatcher(call func(context.Context, []change) (map[string]*entryError, error), s shape) *batcher {
	return &batcher{queued: make(chan *entry, maxQueued), overdue: make(chan *entry, maxQueued), call: call, senders: s.senders, linger: s.linger}
}

// senders returns how many calls may be in flight for each queue of a batcher. Entries queue up
// while all senders are busy, so batches form without a linger timer. During a backlog
// of quick jobs, half of the handlers wait for a delete, and the calls are about three quarters full.
func senders(concurrency int) int {
	needed := (concurrency + handlersPerSender - 1) / handlersPerSender
	return min(max(needed, minSenders), maxSenders)
}

// run sends the entries of b.queued or b.overdue until ctx ends, and then waits for its calls.
func (b *batcher) run(ctx context.Context, queue <-chan *entry) {
	var calls sync.WaitGroup
	defer calls.Wait()

	busy := make(chan struct{}, b.senders)
	var next *entry
	for {
		busy <- struct{}{} // Every call ends with ctx.
		if next == nil {
			select {
			case next = <-queue:
			case <-ctx.Done():
				return
			}
		}

		var batch []*entry
		batch, next = b.gather(next, queue)
		calls.Go(func() {
			b.send(ctx, batch)
			<-busy
		})
	}
}

// gather builds a batch from the queued entries, and returns the entry that did not fit, if any. It skips
// abandoned entries, because a late renewal would apply to another receiver's lease, or to none.
func (b *batcher) gather(first *entry, queue <-chan *entry) (batch []*entry, excess *entry) {
	room := maxBatch
	for e := first; e != nil; e = b.poll(queue) {
		if len(e.changes) > room {
			return batch, e
		}
		if e.claim() {
			batch = append(batch, e)
			room -= len(e.changes)
		}
		if room == 0 {
			break
		}
	}
	return batch, nil
}

// poll returns the next entry, or nil if none arrives within b.linger.
func (b *batcher) poll(queue <-chan *entry) *entry {
	if len(queue) > 0 { // The queue has no other reader.
		return <-queue
	}
	if b.linger == 0 {
		return nil
	}

	select {
	case e := <-queue:
		return e
	case <-time.After(b.linger):
		return nil
	}
}

func (b *batcher) send(ctx context.Context, batch []*entry) {
	if len(batch) == 0 {
		return
	}
	var changes []change
	for _, e := range batch {
		changes = append(changes, e.changes...)
	}

	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	failed, err := b.call(ctx, changes)

	index := 0
	for _, e := range batch {
		result := err
		for range e.changes {
			// A failure that is worth retrying takes precedence.
			if f, ok := failed[strconv.Itoa(index)]; ok && (result == nil || rejected(result)) {
				result = f
			}
			index++
		}
		e.result <- result // buffered
	}
}

// do queues changes for one call, and waits for their result. leaseEnd is when their leases expire.
//
// A call can stay silent for longer than the lease lasts. So if half of the remaining lease
// passes without a response, do sends the changes again, and succeeds if either call does. It
// waits for both, because the first may only be slow, and could undo the caller's next change.
func (b *batcher) do(ctx context.Context, leaseEnd time.Time, changes ...change) error {
	patience := ctx
	if left := time.Until(leaseEnd); left > 0 {
		var cancel context.CancelFunc
		patience, cancel = context.WithTimeout(ctx, left/2)
		defer cancel()
	}

	first := enqueue(patience, b.queued, changes)
	select {
	case err := <-first.result:
		return err
	case <-patience.Done():
	}
	if ctx.Err() != nil {
		return first.wait(ctx)
	}

	firstWasSent := !first.claim()
	secondErr := enqueue(ctx, b.overdue, changes).wait(ctx)
	if firstWasSent && first.wait(ctx) == nil {
		return nil
	}
	return secondErr
}

// enqueue queues one entry. If ctx ends first, the entry never gets a result.
func enqueue(ctx context.Context, queue chan<- *entry, changes []change) *entry {
	e := &entry{changes: changes, result: make(chan error, 1)}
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
