package consumer

import (
	"context"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// A partition cannot commit past a message that is being moved. If the write of that message waits for disk space, the
// backlog behind it keeps the disk full. The embedded server therefore lends a part of its reserve to dead letters.

const (
	// reserveBatchBytes replaces moveBatchBytes while the reserve is used. The source frees space only after a whole batch
	// has ended, so a large batch could use up the reserve and then wait forever.
	reserveBatchBytes = 1 << 20
	// reservePeriod is how long after a refusal the reserve is used, before an ordinary write is tried again.
	reservePeriod = 10 * time.Second
)

// refusals is what a mover remembers of its failed writes. Only the mover's goroutine uses it.
type refusals struct {
	reserveUntil time.Time // zero unless the write sessions may use the reserve
}

// noteFailure records that a batch could not be written.
func (m *mover) noteFailure(err error) {
	if ydb.DiskFull(err) && m.hasDeadLetter() {
		m.refusals.reserveUntil = time.Now().Add(reservePeriod)
	}
}

// hasDeadLetter reports whether a dead letter is queued. Other moves use the reserve only to make way for one.
func (m *mover) hasDeadLetter() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.queue, func(v move) bool { return v.deadLetter && !v.abandoned })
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
