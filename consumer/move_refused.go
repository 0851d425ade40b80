package consumer

import (
	"context"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// A partition cannot commit past a message that is being moved. If the write of that message waits for disk space, the
// backlog behind it keeps the disk full. The embedded server therefore lends a part of its reserve to dead letters. If a
// write still fails, the moves are stalled, which lets a purge, expiry and an operator remove their messages.

const (
	// reserveBatchBytes replaces moveBatchBytes while the reserve is used. The source frees space only after a whole batch
	// has ended, so a large batch could use up the reserve and then wait forever.
	reserveBatchBytes = 1 << 20
	// reservePeriod is how long after a refusal the reserve is used, before an ordinary write is tried again.
	reservePeriod = 10 * time.Second
	// moveStallAfter is how long writes must fail before the moves are stalled, unless the server reports a full disk. A YDB
	// cluster that is out of space holds a write for a minute, so the mover sees only timeouts.
	moveStallAfter = time.Minute
)

// refusals is what a mover remembers of its failed writes. Only the mover's goroutine uses it.
type refusals struct {
	reserveUntil time.Time // zero unless the write sessions may use the reserve
	since        time.Time // of the first failure since a message was last written; zero if there was none
	stalled      bool
}

// noteFailure records that a batch could not be written.
func (m *mover) noteFailure(err error) {
	r := &m.refusals
	if r.since.IsZero() {
		r.since = time.Now()
	}

	last, hasDeadLetter := m.queued()
	refused := ydb.DiskFull(err)
	if refused && hasDeadLetter { // Other moves use the reserve only to make way for a dead letter.
		refused = !r.reserveUntil.IsZero()
		r.reserveUntil = time.Now().Add(reservePeriod)
	}

	// A legacy SNS subscription decides by itself what becomes of an undelivered message.
	if m.spec.Relay == nil && (refused || time.Since(r.since) >= moveStallAfter) {
		r.stalled = true
		m.post(movesStalled{upto: last})
	}
}

// noteProgress records that messages were written, or that none is left to write.
func (m *mover) noteProgress() {
	r := &m.refusals
	if r.stalled {
		m.post(movesStalled{})
	}
	r.stalled = false
	r.since = time.Time{}
}

// queued returns the sequence number of the last queued move, and whether a dead letter is queued. The queue is not empty.
func (m *mover) queued() (last uint64, hasDeadLetter bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last = m.queue[len(m.queue)-1].sequence
	return last, slices.ContainsFunc(m.queue, func(v move) bool { return v.deadLetter && !v.abandoned })
}

// nextAttempt returns the context for writing the next batch, and the limit on the batch's size.
func (m *mover) nextAttempt(ctx context.Context) (_ context.Context, maxBytes int64) {
	r := &m.refusals
	if time.Now().Before(r.reserveUntil) {
		return ydb.WithReserve(ctx), reserveBatchBytes
	}
	if !r.reserveUntil.IsZero() {
		r.reserveUntil = time.Time{}
		m.sink.close() // A session keeps its right to the reserve.
	}
	return ctx, moveBatchBytes
}

// drop keeps the moves with these sequence numbers out of later batches. The journal must already have recorded that
// their messages are gone, because a target treats a number as written once it has a higher one.
func (m *mover) drop(sequences []uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropped = append(m.dropped, sequences...)
}
