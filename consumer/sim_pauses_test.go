package consumer_test

import (
	"context"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/internal/receipt"
)

const (
	pausedAcrossFailover = "deliver a paused message at another gateway"
	pausedInSplit        = "pause a message in a split partition"
	pausedAndPurged      = "purge a paused message"
	pausedAndMoved       = "move a paused message"
	pausedAndEvicted     = "deliver a paused message with a small cache"
)

// undo undoes a receive, usually with a pause. The client may use the handle again later, which must affect no other lease.
func (r *receiver) undo(ctx context.Context, g *gateway, d *simDelivery) {
	longest := time.Duration(r.rnd.IntN(4)) * time.Second
	c := &simChange{undo: true, longestPause: longest}
	r.w.changeWith(ctx, g, d, c, consumer.VisibilityChange{Handle: receipt.UndoPrefix + d.handle, Timeout: longest})
	if r.rnd.IntN(2) == 0 {
		r.later = append(r.later, d)
	}
}

// mayBeUndone reports whether a request that began before a moment may have undone the receive.
func (d *simDelivery) mayBeUndone(at moment) bool {
	return slices.ContainsFunc(d.changes, func(c *simChange) bool {
		return c.undo && c.verdict != refused && c.from.before(at)
	})
}

// surelyUndone reports whether a request has undone the receive before a moment. It has no effect once the lease has ended
// or a clock was corrected, and a pause counts if the message is about to expire.
func (c *check) surelyUndone(d *simDelivery, at moment) bool {
	if len(c.w.plan.clocks.errors) > 0 || c.h.mayHavePausedLate(d.message) {
		return false
	}
	return slices.ContainsFunc(d.changes, func(change *simChange) bool {
		others := *d
		others.changes = slices.DeleteFunc(slices.Clone(d.changes), func(o *simChange) bool { return o == change })
		isUndone := change.undo && change.verdict == done && change.over(at)
		return isUndone && change.to.at.Before(others.leased(change.to, 0))
	})
}

func (d *simDelivery) mayHavePaused() bool {
	return slices.ContainsFunc(d.changes, func(c *simChange) bool { return c.longestPause > 0 && c.verdict != refused })
}

// mayHavePausedLate reports whether a message may have paused in a queue whose retention was short enough to end in the run.
func (h *history) mayHavePausedLate(m *simMessage) bool {
	isShort := func(r simRetention) bool { return r.queue == m.queue && r.d < time.Hour }
	mayHavePaused := slices.ContainsFunc(m.deliveries, (*simDelivery).mayHavePaused)
	return latePause.covers(mayHavePaused && slices.ContainsFunc(h.retained, isShort))
}

// pauses checks that no delivery reports more pauses than the clients have asked for, and counts the hits.
func (c *check) pauses(m *simMessage) {
	asked := 0
	for i, d := range m.deliveries {
		if d.pauses > asked {
			c.violation("pause count", []*simMessage{m}, "%d pauses, but only %d were requested", d.pauses, asked)
		}
		if d.pauses > 0 && i > 0 && d.call.gateway != m.deliveries[i-1].call.gateway {
			c.w.hits.Add(pausedAcrossFailover, 1)
		}
		if d.pauses > 0 && c.w.plan.bodyCache < 1<<20 {
			c.w.hits.Add(pausedAndEvicted, 1)
		}
		if d.mayHavePaused() {
			asked++
		}
	}

	if len(m.deliveries) == 0 || !m.deliveries[len(m.deliveries)-1].mayHavePaused() {
		return
	}
	if len(m.dead) > 0 && c.h.mayBeMovedOut(m) {
		c.w.hits.Add(pausedAndMoved, 1)
	}
	if len(m.dead) == 0 && c.surelyPurged(m, never) {
		c.w.hits.Add(pausedAndPurged, 1)
	}
}
