package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// A partition cannot commit past a message that is being moved. If the write of that message waits for disk space, the
// backlog behind it keeps the disk full. The embedded server therefore lends a part of its reserve to dead letters. Any
// other message returns to its queue, where workers can process it. If writes still fail, the moves are stalled, which lets
// a purge, expiry and an operator remove their messages.
//
// A dead letter frees no space while an older message stays, so such dead letters could use up the reserve. The last part of
// it is therefore kept for the partition's oldest message. Moves are written in the order of their numbers, so the dead letters
// that wait ahead of that message return to their queue.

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
	// diskFull is the server's latest refusal for lack of space. It is nil unless the write sessions may use the reserve.
	diskFull error
	at       time.Time // when diskFull was received
	upto     uint64    // the last move that was queued then
	scarce   bool      // that refusal was of a write into the reserve

	part   ydb.Reserve // what the open write sessions may use; "" = nothing
	yields bool        // the current batch must make way for a later move, which the commit offset waits for

	since   time.Time // of the first failure since a message was last written; zero if there was none
	stalled bool
}

// noteFailure records that a batch could not be written.
func (m *mover) noteFailure(err error) {
	if m.spec.Relay != nil {
		return // A legacy SNS subscription decides by itself what becomes of an undelivered message.
	}
	r := &m.refusals
	if r.since.IsZero() {
		r.since = time.Now()
	}

	_, last := m.queueEnds()
	reserveRefused := false
	if response, ok := errors.AsType[*ydb.Error](err); ok && ydb.DiskFull(response) {
		reserveRefused = r.diskFull != nil
		r.scarce = reserveRefused
		r.diskFull = response
		r.at = time.Now()
		r.upto = last.sequence
	}
	if reserveRefused || time.Since(r.since) >= moveStallAfter {
		r.stalled = true
		m.post(movesStalled{upto: last.sequence})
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

// queueEnds returns the first and the last queued move, or zero values if there is none.
func (m *mover) queueEnds() (first, last move) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.queue) == 0 {
		return move{}, move{}
	}
	return m.queue[0], m.queue[len(m.queue)-1]
}

// batchBytes returns the limit on the size of a batch.
func (r *refusals) batchBytes() int64 {
	if r.diskFull == nil {
		return moveBatchBytes
	}
	return reserveBatchBytes
}

// expireReserve ends the use of the reserve when that is due.
func (m *mover) expireReserve() {
	r := &m.refusals
	if r.diskFull == nil {
		return
	}

	// A new move of an operator or a task gets an ordinary write, because space may have been freed.
	first, _ := m.queueEnds()
	if time.Since(r.at) < reservePeriod && (first.deadLetter || first.sequence <= r.upto) {
		return
	}
	r.diskFull = nil
	r.scarce = false
}

// borrow decides how the next batch uses the reserve. It returns the context for the write, and the leading moves that the
// decision holds for.
func (m *mover) borrow(ctx context.Context, batch []move) (context.Context, []move) {
	r := &m.refusals
	r.yields = false
	if r.diskFull == nil {
		return m.withReserve(ctx, ""), batch
	}
	if !r.scarce || batch[0].abandoned {
		return m.withReserve(ctx, ydb.ReserveShared), batch
	}

	oldest, blocked := m.blockedCommit(ctx)
	if !blocked {
		return m.withReserve(ctx, ydb.ReserveShared), batch
	}
	at := slices.IndexFunc(batch, func(v move) bool { return v.offset == oldest && !v.abandoned })
	if at == 0 {
		// A larger batch could be stored in part, which would take space and free none.
		return m.withReserve(ctx, ydb.ReserveUrgent), batch[:1]
	}
	if at > 0 {
		batch = batch[:at]
	}
	r.yields = true
	return m.withReserve(ctx, ydb.ReserveShared), batch
}

// withReserve returns a context for write sessions that may use a part of the reserve, or none if part is "".
func (m *mover) withReserve(ctx context.Context, part ydb.Reserve) context.Context {
	if part != m.refusals.part {
		m.refusals.part = part
		m.sink.close() // A session keeps the right with which it was opened.
	}
	if part == "" {
		return ctx
	}
	return ydb.WithReserve(ctx, part)
}

// blockedCommit returns the offset of the partition's oldest unfinished message, and whether only a move keeps the partition
// from freeing it. After a split, a child partition frees nothing before its ancestors are committed.
func (m *mover) blockedCommit(ctx context.Context) (oldest int64, blocked bool) {
	if len(m.partitions.unfinishedAncestors(m.partition)) > 0 {
		return 0, false
	}

	var offset int64
	var awaitsMove bool
	asked := &inspection{done: make(chan struct{}), ask: func(pl *partitionLoop) {
		offset = pl.machine.CommitOffset()
		awaitsMove = pl.machine.CommitAwaitsMove()
	}}
	m.post(asked)
	if !asked.wait(ctx) {
		return 0, false
	}
	return offset, awaitsMove
}

// refused takes the moves out of a plan that must not use the reserve, which are all but the dead letters, or all if the
// batch yields. It returns those whose messages the target does not have, so that they can return to the source queue.
func (m *queueSink) refused(ctx context.Context, batch []move, p *movePlan) ([]move, error) {
	if m.refusals.diskFull == nil || batch[0].sequence < firstLaneMove {
		return nil, nil
	}
	staying := sequencesOf(slices.DeleteFunc(slices.Clone(batch), func(v move) bool { return v.deadLetter && !m.refusals.yields }))

	unwritten := make(map[uint64]bool)
	for _, topic := range p.topics {
		var tried []partition.Numbered
		p.messages[topic] = slices.DeleteFunc(p.messages[topic], func(n partition.Numbered) bool {
			sequence := uint64(n.Number)
			unwritten[sequence] = staying[sequence]
			if staying[sequence] && sequence <= m.begun {
				n.Tried = true
				tried = append(tried, n)
			}
			return staying[sequence]
		})

		stored, err := m.writers.settled(ctx, topic, tried)
		if err != nil {
			return nil, fmt.Errorf("looking for moved messages in %s: %w", topic, err)
		}
		for i := range tried {
			unwritten[uint64(tried[i].Number)] = !stored[i]
		}
	}

	var refused []move
	for _, v := range batch {
		if unwritten[v.sequence] {
			v.rejection = m.refusals.diskFull
			refused = append(refused, v)
		}
	}
	return refused, nil
}

// drop keeps the moves with these sequence numbers out of later batches. The journal must already have recorded that
// their messages are gone, because a target treats a number as written once it has a higher one.
func (m *mover) drop(sequences []uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropped = append(m.dropped, sequences...)
}
