package consumer

import (
	"slices"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/clock"
)

const (
	// If the round trip to the server is shorter than nearRoundTrip, journal appends are sent one at a time.
	nearRoundTrip = time.Millisecond
	// minAppendGap is the shortest time between overlapping appends.
	minAppendGap = 250 * time.Microsecond
	// throttledPause is how long journal appends are sent one at a time after the write quota has delayed an append. Fewer
	// and larger appends use less quota.
	throttledPause = time.Second
)

// batch is the work that takes effect with one journal append.
type batch struct {
	calls           []*call           // calls to respond to
	moves           []move            // messages to write to other queues
	drained         []lease.Hash      // FIFO groups that the child partitions may unblock
	moved           uint64            // moves up to this sequence number are finished
	dropped         []uint64          // sequence numbers of the stalled moves whose messages were removed
	asked           []asked           // children that asked which groups they must block
	inheritRequests []*inheritRequest // children that asked for the deduplication keys
	saved           []chan struct{}   // to close when the batch is durable
	inherited       bool              // the batch's snapshot includes the ancestors' deduplication state
	keySources      []int64           // the ancestors whose deduplication keys are omitted from the batch's snapshot
	// needsAppend forces an append even if no change needs journaling, which proves that this process still owns the
	// partition. It is set for a checkpoint of SNS delivery, and for a response that reports a message's state without
	// changing it.
	needsAppend bool

	// These fields are set when the batch is appended.
	sent        time.Time
	measurement *clock.Measurement // nil unless the server's clock is measured with this append
	leased      int                // the number of messages that the batch's receives have leased
	finished    int64              // the offset that may be committed
}

// closeWhenDurable forces an append, and closes the channel once that is durable.
func (b *batch) closeWhenDurable(done chan struct{}) {
	b.saved = append(b.saved, done)
	b.needsAppend = true
}

func (b *batch) reset() {
	clear(b.calls)
	*b = batch{calls: b.calls[:0], moves: b.moves[:0], drained: b.drained[:0]}
}

// pipeline holds the batches whose appends are in flight, and decides when the next one may follow. It spreads the appends
// evenly over the round trip, so that a change waits for only a fraction of a round trip before it is sent. See ADR 42. The
// zero value allows one append until it has seen a response.
type pipeline struct {
	sealed []batch // in journal order
	spare  batch   // the buffers of the last acknowledged batch
	// deadline is when the oldest append times out, ms.
	deadline int64

	// fastest is the shortest round trip. It reflects the distance to the server, whereas the most recent round trip (last)
	// also reflects load.
	fastest, last time.Duration
	serialUntil   time.Time
	// next is the earliest time for a postponed append, or zero if no append waits for a timer.
	next time.Time
}

func (p *pipeline) busy() bool { return len(p.sealed) > 0 }

// admits reports whether another append may start at the given time. limit is the journal's maximum number of appends in
// flight. A false result holds until the next acknowledgement or until p.next.
func (p *pipeline) admits(now time.Time, limit int) bool {
	n := len(p.sealed)
	depth := min(limit, int(p.fastest/minAppendGap))
	if n >= depth || p.fastest < nearRoundTrip || now.Before(p.serialUntil) {
		return false
	}
	if at := p.sealed[n-1].sent.Add(p.last / time.Duration(depth)); now.Before(at) {
		p.next = at
		return false
	}
	return true
}

// wait shortens d to the time until a batch that was held back may be appended.
func (p *pipeline) wait(d time.Duration) time.Duration {
	if p.next.IsZero() {
		return d
	}
	return min(d, time.Until(p.next))
}

// seal moves b into the pipeline and leaves b empty.
func (p *pipeline) seal(b *batch) {
	p.sealed = append(p.sealed, *b)
	*b = p.spare
	p.spare = batch{}
}

// acked removes the oldest batch, whose append was acknowledged at the given time. throttled is how long the append waited
// for the write quota. The caller must reset the batch before the next seal.
func (p *pipeline) acked(now time.Time, throttled time.Duration) *batch {
	p.spare = p.sealed[0]
	p.sealed = slices.Delete(p.sealed, 0, 1)
	p.last = now.Sub(p.spare.sent)
	if p.fastest == 0 || p.last < p.fastest {
		p.fastest = p.last
	}
	if throttled > p.last/2 { // a cluster reports short waits even within the quota
		p.serialUntil = now.Add(throttledPause)
	}
	return &p.spare
}

// mayAppend reports whether the pending batch may be processed now. A batch with nothing to write must wait while
// appends are in flight, because its responses may depend on them.
func (pl *partitionLoop) mayAppend(due int) bool {
	p := &pl.pipeline
	p.next = time.Time{}
	if !p.busy() {
		return true
	}
	needed := due > 0 || pl.pending.needsAppend
	// During a graceful stop, send journal appends one at a time, because the partition can stop only when none is in flight.
	return needed && !pl.owner.handingOff() && p.admits(time.Now(), pl.journal.MaxInFlight())
}

// reserveMessages adapts the readahead to the receive rate. Reading more messages takes a round trip, so it keeps enough
// in memory for the receives of two round trips. Call it before the pending batch enters the pipeline.
func (pl *partitionLoop) reserveMessages() {
	if pl.journal.MaxInFlight() == 1 {
		return
	}
	for _, c := range pl.pending.calls {
		pl.pending.leased += len(c.leased)
	}
	leased := pl.pending.leased
	for i := range pl.pipeline.sealed {
		leased += pl.pipeline.sealed[i].leased
	}
	pl.machine.Reserve(2 * leased)
}

// awaitJournal starts the timeout of the oldest append in flight.
func (pl *partitionLoop) awaitJournal(now int64) {
	pl.pipeline.deadline = now + pl.pace.backlog() + pl.journal.Timeouts().Limit(pl.lastResponse).Milliseconds()
}
