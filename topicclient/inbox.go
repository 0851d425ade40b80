package topicclient

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
)

// inbox is the state of a Reader: its partitions, and their unfinished messages. This file has the buffer's limit,
// inbox_events.go what the server changes, inbox_claims.go what the application changes, inbox_shed.go the sharing
// of a full buffer, and inbox_interrupt.go the limit for handlers that hang.
type inbox struct {
	limit int64 // ReaderOptions.BufferBytes

	wakePump, wakeSession signal

	mu       sync.Mutex
	assigned []*assignment // in the order in which they get their turns
	rotated  time.Time     // when that order last changed
	lastLoss time.Time     // when an assignment was last dropped
	memory   int64         // the sum over assigned
	// busy has the partitions with claimed messages. It outlasts an assignment, so that a partition that is lost and
	// assigned again never has two handlers.
	busy map[int64]bool
	// concurrency is that of a running call of Consume, or 0.
	concurrency int
	// patience is how long a handler may hold up other partitions; see interruptHanging.
	patience time.Duration
	// handovers counts the SDK's calls of Reader.handOver. During one, the SDK confirms no other request of the server.
	handovers int
	// restarting means that the session is replaced as soon as the claimed messages are finished and committed.
	restarting bool
	// gapEnds has the ends of the partitions that the next session commits without reading; see endsWithGap.
	gapEnds map[int64]int64
	// silentAt has the offsets from which partitions delivered nothing in the last session that was replaced; see hasUnread.
	silentAt map[int64]int64
	sessions int64         // that the server has accepted
	err      error         // why the Reader has ended
	changed  chan struct{} // closed by notify; nil if nobody waits
}

// signal wakes one goroutine.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func newInbox(limit int64) *inbox {
	return &inbox{
		limit: limit, wakePump: make(signal, 1), wakeSession: make(signal, 1),
		busy: map[int64]bool{}, gapEnds: map[int64]int64{}, patience: firstPatience,
	}
}

// notify wakes the goroutines for which something may have changed. The mutex is held.
func (in *inbox) notify() {
	if in.changed != nil {
		close(in.changed)
		in.changed = nil
	}
	if in.memory < in.limit {
		in.wakePump.send()
	}
	in.wakeSession.send()
}

// nextChange returns a channel that the next call of notify closes. The mutex is held.
func (in *inbox) nextChange() <-chan struct{} {
	if in.changed == nil {
		in.changed = make(chan struct{})
	}
	return in.changed
}

// await waits until a condition holds. The mutex is held, except while it waits.
func (in *inbox) await(ctx context.Context, holds func() bool) error {
	for !holds() {
		if err := ctx.Err(); err != nil {
			return err
		}
		changed := in.nextChange()
		in.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		in.mu.Lock()
	}
	return nil
}

// resize makes a change to the queue of an assignment, and accounts for it. The mutex is held.
func (in *inbox) resize(a *assignment, change func()) {
	in.memory -= a.memory()
	change()
	in.memory += a.memory()
}

// wantsMessages reports whether the pump should read from the SDK.
func (in *inbox) wantsMessages() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.memory < in.limit {
		return true
	}
	// The SDK keeps the server's requests among the messages, and handles them only during a read.
	return slices.ContainsFunc(in.assigned, func(a *assignment) bool {
		hasRequest := a.ctx == nil || (a.stopping && !a.stopDelivered)
		holdsUpChildren := a.ended() && len(a.inSDK) > 0
		return (hasRequest && in.handovers == 0) || holdsUpChildren
	})
}

// add buffers the messages of a read.
func (in *inbox) add(batch *topicreader.Batch) {
	messages := batch.Messages
	if len(messages) == 0 {
		return
	}
	batch.Messages = nil // It would keep finished and discarded messages in memory.
	c := &chunk{batch: batch, count: len(messages), firstOffset: messages[0].Offset, arrived: time.Now()}

	in.mu.Lock()
	defer in.mu.Unlock()
	a := in.byContext(batch.Context())
	if a == nil {
		return
	}
	c.progress = a.progress
	sizes := make([]int, len(messages))
	a.inSDK = a.inSDK[copy(sizes, a.inSDK):]

	// Each request of the server can take the buffer a little beyond its limit. This bounds the sum.
	if in.memory >= 2*in.limit && len(a.queue) > 0 {
		a.truncated = true
	}
	if a.truncated || a.stopping {
		return
	}
	in.resize(a, func() {
		a.queue = slices.Grow(a.queue, len(sizes))
		for i, stored := range messages {
			a.queue = append(a.queue, fetched{stored: stored, size: sizes[i], chunk: c})
			a.bytes += sizes[i]
		}
	})
	in.notify()
}

// find returns the first assignment that matches, or nil. The mutex is held.
func (in *inbox) find(matches func(*assignment) bool) *assignment {
	if i := slices.IndexFunc(in.assigned, matches); i >= 0 {
		return in.assigned[i]
	}
	return nil
}

// drop forgets an assignment and its messages. The mutex is held.
func (in *inbox) drop(a *assignment) {
	if a.lost {
		return
	}
	a.lost = true
	in.lastLoss = time.Now()
	in.resize(a, func() {
		a.queue = nil
		a.bytes = 0
	})
	a.toCommit = nil
	in.assigned = slices.DeleteFunc(in.assigned, func(other *assignment) bool { return other == a })
	in.notify()
}

// dropAll forgets a session. The mutex is held.
func (in *inbox) dropAll() {
	for len(in.assigned) > 0 {
		in.drop(in.assigned[0])
	}
	in.restarting = false
}

// end makes every later claim fail. Only the first cause counts.
func (in *inbox) end(cause error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.err == nil {
		in.err = cause
	}
	in.notify()
}
