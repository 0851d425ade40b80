package consumer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"sqsgate/internal/retry"
)

// Subscriptions, moves and Topic API writers can store more than the read quota lets a send read in time. Their
// IDs are left to the check on load, so a send needs to read only where another send may be. There are three cases:
//
//   - A former owner's send. It began before the takeover, so its ID matters for five minutes.
//   - A send of this process whose ID was not recorded. It matters for five minutes too.
//   - A successor's send. A proof of ownership rules it out.
//
// The first two cause a period of doubt, during which the log is read in the background. See ADR 7.

const (
	// sharedFor is how long sends expect messages of others after they have found some.
	sharedFor = time.Minute
	// overlapLimit is how long a write may take for a proof that began with it to count.
	overlapLimit = 500 * time.Millisecond
	// proofWait is how long a send waits for a proof before it reads instead.
	proofWait = time.Second
	// followInterval is the pause between background reads.
	followInterval = 500 * time.Millisecond
)

// period is a time span that can be extended. The zero value has ended.
type period struct{ end atomic.Pointer[time.Time] }

func (p *period) extend(d time.Duration) {
	end := time.Now().Add(d)
	p.end.Store(&end)
}

func (p *period) lasts() bool {
	end := p.end.Load()
	return end != nil && time.Now().Before(*end)
}

// beginDoubt makes sends read what others have stored, for as long as an ID counts.
func (w *window) beginDoubt() {
	lasted := w.coverage.doubt.lasts()
	w.coverage.doubt.extend(deduplicationWindow)
	if !lasted {
		w.changes.notify()
	}
}

// noteFormerOwner begins a period of doubt unless the queue cannot have had another owner. A former owner can
// have written to a child without opening its journal.
func (ep *epoch) noteFormerOwner() {
	placed, _, _ := ep.assignment.lookup(ep.owner.partition)
	first := !ep.window.opened.Swap(true)
	beginsWithChild := first && len(placed.Parents) > 0
	if ep.journal.Epoch() > 1 || beginsWithChild {
		ep.window.beginDoubt()
	}
}

// mandated reports whether this gateway's lease says that no other gateway can have taken the queue over.
func (s *send) mandated() bool {
	ownership := s.window.ownership
	return ownership.home.Mandate(ownership.queue)
}

// beginOverlap begins the proofs that the send will probably need for the offsets in front of its messages.
func (s *send) beginOverlap() {
	s.gapProofs = s.proofs.anew()
	s.writeBegan = time.Now()
	if s.window.coverage.doubt.lasts() {
		return
	}
	for i := range s.entries {
		id := s.entries[i].checked.Partition
		if !s.reservations[i].Duplicate && s.window.coverage.of(id).shared.lasts() {
			s.gapProofs.begin(id)
		}
	}
}

// endOverlap discards those proofs if a successor can have come between them and the write.
func (s *send) endOverlap() {
	if len(s.gapProofs.calls) == 0 {
		return
	}
	if time.Since(s.writeBegan) > overlapLimit || !s.mandated() {
		s.gapProofs = s.proofs.anew()
	}
}

// skipAncestor is a skipFunc for the end of a split partition.
func (s *send) skipAncestor(ctx context.Context, partition, end int64) bool {
	proofs := s.proofs.anew()
	return s.window.skipForeign(ctx, partition, end, &proofs)
}

// skipForeign covers a partition's stored offsets below upto if no other send can be among them, and reports
// whether they are covered.
func (w *window) skipForeign(ctx context.Context, partition, upto int64, proofs *proofs) bool {
	doubt := &w.coverage.doubt
	if doubt.lasts() {
		return false
	}
	c := w.coverage.of(partition)
	waiter := c.watch(upto)
	if waiter == nil {
		return true
	}
	defer c.unwatch(waiter)
	retry.Wait(ctx, ackWait, waiter.passed)
	if isClosed(waiter.passed) {
		return true
	}
	proof := proofs.begin(partition)
	if proof == nil {
		return false
	}
	timer := time.NewTimer(proofWait)
	defer timer.Stop()
	select {
	case <-waiter.passed:
		return true
	case <-timer.C:
		return false
	case <-ctx.Done():
		return false
	case <-proof.done:
	}
	if proofs.await(ctx, partition) != nil {
		return false
	}
	c.shared.extend(sharedFor)
	return c.skip(upto, doubt)
}

// noteBacklog records whether the owner of a partition may leave new messages unloaded.
func (w *window) noteBacklog(c *coverage, backlogged bool) {
	if c.backlogged.Swap(backlogged) != backlogged && w.mustFollow(c) {
		w.changes.notify()
	}
}

// mustFollow reports whether sends would have to read messages of a partition that its owner does not load.
func (w *window) mustFollow(c *coverage) bool {
	return c.backlogged.Load() && w.sent.Load() && w.coverage.doubt.lasts()
}

// follow keeps the coverage of a partition near its end whenever mustFollow holds, until ctx ends.
func (w *window) follow(ctx context.Context, partition int64) {
	c := w.coverage.of(partition)
	needed := func() bool {
		_, upto := c.bounds()
		return upto < coveredToEnd && w.mustFollow(c)
	}
	retries := retrier{log: w.log, message: "failed to read deduplication IDs"}
	for w.changes.await(ctx, needed) && retry.Wait(ctx, followInterval, nil) {
		if err := w.coverToEnd(ctx, partition); err == nil {
			retries.succeeded()
		} else if !retries.failed(ctx, err, nil, slog.Int64("partition", partition)) {
			return
		}
	}
}

// coverToEnd reads the uncovered messages of a partition and its ancestors.
func (w *window) coverToEnd(ctx context.Context, partition int64) error {
	neverSkip := func(context.Context, int64, int64) bool { return false }
	if err := w.coverAncestors(ctx, partition, w.assignment.ancestors, neverSkip); err != nil {
		return err
	}
	end, err := w.client.source(partition).End(ctx)
	if err != nil {
		return err
	}
	return w.awaitCoverage(ctx, partition, end, w.assignment.ancestors, gapWait)
}
