package topicclient

import (
	"context"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
)

// fetchedOverhead is the memory that the SDK takes for a message, besides its data and metadata.
const fetchedOverhead = 700

// assignment is a partition, from when the server gives it to a Reader until the Reader loses it. The mutex of the inbox
// guards its fields.
type assignment struct {
	id, partition int64           // id is the server's ID of the partition session
	ctx           context.Context //nolint:containedctx // It is the SDK's, and ends with the assignment. It is nil until the start is confirmed.
	lost          bool

	// Each of these offsets is that of the first message that has not reached the stage.
	received, finished, committed int64
	// endAtStart is where the partition ended when it was assigned.
	endAtStart int64
	// owedSince is when the wait for the next acknowledgement of a commit began.
	owedSince time.Time

	inSDK    []int     // the sizes of the received messages that the SDK still holds
	queue    []fetched // the unfinished messages
	bytes    int       // the sum of the sizes in queue
	progress int64     // the memory of all finished messages
	toCommit []fetched // finished messages whose commit is not sent yet
	// claimed is the number of messages at the start of queue that the application is working on.
	claimed   int
	claimedAt time.Time
	// interrupt ends the context of the handler that has the claimed messages. It is nil if there is none to end.
	interrupt context.CancelCauseFunc
	// decoded has the results for the first messages of queue, because the SDK's data can be read only once. Only the
	// goroutine that has claimed the messages uses it, without the mutex.
	decoded []decoded
	// truncated means that the messages after queue were discarded. Only a new session brings them again.
	truncated bool

	failures int // consecutive ones of the handler
	retryAt  time.Time

	stopping      bool // the server has asked for the partition
	stopDelivered bool // the SDK has taken that request from its buffer

	// children are set once the partition has split, and all its messages are received.
	children []int64
	// after has the assignments that must be complete before the application gets a message of this one.
	after []*assignment
}

// fetched is a message in the buffer.
type fetched struct {
	stored *topicreader.Message
	size   int // of the stored data and the metadata
	chunk  *chunk
}

// chunk is the messages of one read from the SDK. They can be committed in one call.
type chunk struct {
	batch       *topicreader.Batch // without its messages
	count       int
	firstOffset int64
	arrived     time.Time
	progress    int64 // that of the assignment at the arrival
}

// decoded is the result of [Consumer.Decode].
type decoded struct {
	message Received
	err     error
}

func (a *assignment) memory() int64 { return int64(a.bytes) + int64(len(a.queue))*fetchedOverhead }

// ended reports whether the partition has split, and has sent its last message.
func (a *assignment) ended() bool { return len(a.children) > 0 }

// owesCommit reports whether the server has yet to acknowledge the commit of a finished message.
func (a *assignment) owesCommit() bool { return !a.lost && a.committed < a.finished }

// complete reports whether a split partition and its ancestors are committed to their ends.
func (a *assignment) complete() bool {
	return a.ended() && a.committed >= max(a.received, a.endAtStart) && !a.blocked()
}

// blocked reports whether an ancestor is incomplete. That keeps each group in order. It also delays the first commit,
// for which some versions of YDB would end the session.
func (a *assignment) blocked() bool {
	if len(a.after) > 0 {
		a.after = slices.DeleteFunc(a.after, (*assignment).complete)
	}
	return len(a.after) > 0
}

// exhausted reports whether only a new session can make progress in the partition. Either messages were discarded, or
// the server has skipped the last messages of a split partition, which must be committed before its children.
func (a *assignment) exhausted() bool {
	if len(a.queue) > 0 || a.stopping || a.blocked() {
		return false
	}
	return a.truncated || a.endsWithGap()
}

// endsWithGap reports whether a split partition is committed up to messages that were removed, or are older than the
// consumer's start time.
func (a *assignment) endsWithGap() bool {
	return a.ended() && a.received <= a.committed && a.committed < a.endAtStart
}

// follow makes a new assignment wait for its ancestors among the others.
func (a *assignment) follow(others []*assignment) {
	// If a partition was split while it was empty, its children can be assigned before the server names them.
	mayBeAncestor := func(partition int64) bool {
		return partition < a.partition && !slices.ContainsFunc(others, func(other *assignment) bool {
			return other.partition == partition && (other.endAtStart > 0 || other.received > 0 || other.ended())
		})
	}
	for _, other := range others {
		if slices.Contains(other.children, a.partition) {
			a.after = []*assignment{other}
			return
		}
		if slices.ContainsFunc(other.children, mayBeAncestor) {
			a.after = append(a.after, other)
		}
	}
}

// orphaned reports whether the assignment waits for one that the Reader has lost. The server normally takes it away too.
func (a *assignment) orphaned() bool {
	return !a.stopping && a.blocked() && slices.ContainsFunc(a.after, func(ancestor *assignment) bool { return ancestor.lost })
}

// truncate discards the messages that exceed the given memory, but keeps the first one and those that are claimed.
func (a *assignment) truncate(memory int64) {
	for len(a.queue) > max(1, a.claimed) && a.memory() > memory {
		last := len(a.queue) - 1
		a.bytes -= a.queue[last].size
		a.queue[last] = fetched{}
		a.queue = a.queue[:last]
		a.truncated = true
	}
}

// finish moves the first count messages on to be committed.
func (a *assignment) finish(count int) {
	if !a.owesCommit() {
		a.owedSince = time.Now()
	}
	done := a.queue[:count]
	for _, e := range done {
		a.bytes -= e.size
		a.progress += int64(e.size) + fetchedOverhead
	}
	a.finished = done[count-1].stored.Offset + 1
	a.toCommit = append(a.toCommit, done...)
	clear(done)
	a.queue = a.queue[count:]
	a.decoded = slices.Delete(a.decoded, 0, count)
	a.failures = 0
}
