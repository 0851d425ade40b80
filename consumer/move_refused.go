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

// nextAttempt returns the context for writing the next batch, and the limit on the batch's size.
func (m *mover) nextAttempt(ctx context.Context) (_ context.Context, maxBytes int64) {
	r := &m.refusals
	if r.diskFull == nil {
		return ctx, moveBatchBytes
	}

	// A new move of an operator or a task gets an ordinary write, because space may have been freed.
	first, _ := m.queueEnds()
	if time.Since(r.at) < reservePeriod && (first.deadLetter || first.sequence <= r.upto) {
		return ydb.WithReserve(ctx), reserveBatchBytes
	}
	r.diskFull = nil
	m.sink.close() // A session keeps its right to the reserve.
	return ctx, moveBatchBytes
}

// refused takes the moves out of a plan that must not use the reserve, which are all but the dead letters. It returns
// those whose messages the target does not have, so that they can return to the source queue.
func (m *queueSink) refused(ctx context.Context, batch []move, p *movePlan) ([]move, error) {
	if m.refusals.diskFull == nil || batch[0].sequence < firstLaneMove {
		return nil, nil
	}
	staying := sequencesOf(slices.DeleteFunc(slices.Clone(batch), func(v move) bool { return v.deadLetter }))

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
