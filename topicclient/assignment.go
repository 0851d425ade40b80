package topicclient

import (
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/internal/retry"
)

// The pause after a handler's failure doubles from the first value to the last.
const (
	firstRetryPause = 100 * time.Millisecond
	lastRetryPause  = 30 * time.Second
)

// assignment is a partition, from when the server gives it to a Reader until the Reader loses it. The mutex of the inbox
// guards its fields.
type assignment struct {
	id, partition int64           // id is the server's ID of the partition session
	ctx           context.Context //nolint:containedctx // It ends with the assignment, and interrupts the work for it.
	cancel        context.CancelFunc

	start
	prepared bool // start is set
	started  bool // the server has the confirmation
	ended    bool // the partition has split, and has sent its last message
	endAsked bool // the server has the request for the offset of that end
	stopping bool // the server has asked for the partition, and sends no more messages

	// Each of these offsets is that of the first message that has not reached the stage.
	received, finished, commitSent, committed int64
	commitSentAt                              time.Time

	queue []fetched // the unfinished messages
	bytes int       // the sum of their encoded sizes
	// claimed is the number of messages at the start of queue that the application is working on.
	claimed int
	turn    int64 // the number of the last claim, among those of all partitions
	// attemptedAt is when the first message was first claimed. It is zero if it has not been.
	attemptedAt time.Time
	failures    int // consecutive ones of the handler
	retryAt     time.Time

	// waitWarnings limits the warnings about those failures. It has a mutex of its own.
	waitWarnings rate.Sometimes

	// batchLimit limits the messages of a claim, and is 0 for no limit. It halves after a failure, and doubles after a
	// success that leaves no suspects.
	batchLimit int
	// suspects is the number of unfinished messages of the last batch that has failed.
	suspects int
	// badOffset is that of the failing message for which the partition waits, if blocked is set.
	badOffset int64
	blocked   bool

	// These fields are explained in flow.go.
	overflowedAt           time.Time
	held, holdFailed, shed bool
	// backlogAt is when the partition was assigned with unread messages, or got a large response. It is zero after a small one.
	backlogAt time.Time
}

func (a *assignment) memory() int64 { return int64(a.bytes) + int64(len(a.queue))*fetchedOverhead }

func (a *assignment) lost() bool { return a.ctx.Err() != nil }

// receiving reports whether the server may send more messages.
func (a *assignment) receiving() bool { return a.started && !a.ended && !a.stopping }

// owesCommit reports whether the server has yet to acknowledge the commit of a finished message.
func (a *assignment) owesCommit() bool { return a.started && a.committed < a.finished }

// settled reports whether all messages in the buffer are finished and committed.
func (a *assignment) settled() bool { return len(a.queue) == 0 && !a.owesCommit() }

// complete reports whether the partition has split, and all its messages are committed.
func (a *assignment) complete() bool { return a.ended && a.settled() }

func (a *assignment) add(entries ...fetched) {
	for i := range entries {
		a.bytes += len(entries[i].encoded)
		a.received = entries[i].offset + 1
	}
	if len(a.queue) > 0 {
		entries = append(a.queue, entries...)
	}
	a.queue = entries
}

// release frees the memory of entries that leave the queue.
func (a *assignment) release(entries []fetched) {
	for i := range entries {
		a.bytes -= len(entries[i].encoded)
	}
	clear(entries)
}

// truncate discards all but the given number of messages, and those that are claimed. Only a partition that is
// stopping may lose messages, because no later one must be committed.
func (a *assignment) truncate(keep int) {
	keep = max(keep, a.claimed)
	if keep < len(a.queue) {
		a.release(a.queue[keep:])
		a.queue = slices.Clone(a.queue[:keep])
	}
}

// finish moves the first count messages on to be committed.
func (a *assignment) finish(count int) {
	a.finished = a.queue[count-1].offset + 1
	a.position = a.finished
	a.release(a.queue[:count])
	a.queue = a.queue[count:]
	if len(a.queue) == 0 {
		a.queue = nil
		a.overflowedAt = time.Time{}
	}
	a.attemptedAt = time.Time{}
	a.failures = 0
	a.blocked = false

	a.suspects = max(0, a.suspects-count)
	if a.suspects > 0 {
		a.batchLimit = a.suspects // If one of them is bad, a larger batch would only have to be halved again.
	} else {
		a.batchLimit *= 2
	}
	if a.batchLimit > len(a.queue) {
		a.batchLimit = 0
	}
}

// halve makes the next batch the first half of the one that has failed, which had count messages.
func (a *assignment) halve(count int) {
	a.suspects = count
	a.batchLimit = max(1, count/2)
}

// pause delays the next attempt.
func (a *assignment) pause() {
	a.retryAt = time.Now().Add(retry.Backoff{First: firstRetryPause, Last: lastRetryPause}.After(a.failures))
	a.failures++
}
