package partition

import (
	"slices"
	"time"
)

// The FIFO rate admits a call with WriteOptions.Whole, or rejects it, as one. See ADR 57.
//
// A batch that spans shards is several such calls. If one is rejected, the tokens of the others are wasted unless its
// resend succeeds. So a resend may borrow tokens, and the parts of later batches repay them before they get any.
// Other sends neither borrow nor repay, so they keep their chance of a token.

// reserveWhole rejects all messages if one of their partitions is full, which means that its next token would take
// longer than limit. Otherwise it takes all tokens, even those that are due after limit. Later calls wait for that
// overdraft, so the rate holds, and a call can be larger than the burst.
func (t *topic) reserveWhole(c *call, now time.Time, limit time.Duration) (wait time.Duration, rejected bool) {
	var fewWriters, fewFull [usualBatch]*writer
	writers := fewWriters[:0] // of each message
	full := fewFull[:0]
	for i := range c.items {
		w := t.limited(&c.items[i])
		if w == nil {
			return 0, false // place reports the error
		}
		if !slices.Contains(writers, w) && w.isFullFor(c, now, limit) {
			w.gate.rateLimited(now)
			full = append(full, w)
		}
		writers = append(writers, w)
	}

	if len(full) > 0 && !mayBorrow(c, full) {
		rejectWhole(c, writers, full)
		return 0, true
	}

	for _, w := range writers {
		if slices.Contains(full, w) {
			w.lent.Add(1)
			continue
		}

		delay := w.limiter.ReserveN(now, 1).DelayFrom(now)
		if delay > 0 {
			w.gate.rateLimited(now)
		}
		wait = max(wait, delay)
	}
	return min(wait, limit), false
}

// isFullFor reports whether the partition is full after the call has repaid what it must.
func (w *writer) isFullFor(c *call, now time.Time, limit time.Duration) bool {
	repays := c.opts.Part || c.opts.Resent
	for !w.isFull(now, limit) {
		if !repays || w.lent.Load() <= 0 {
			return false
		}
		w.lent.Add(-1)
		w.limiter.ReserveN(now, 1)
	}
	return true
}

// isFull reports whether the partition's next token would take longer than limit.
func (w *writer) isFull(now time.Time, limit time.Duration) bool {
	refill := limit.Seconds() * float64(w.limiter.Limit())
	return w.limiter.TokensAt(now)+refill < 1
}

// mayBorrow reports whether the call is a resend, and each of the full partitions has lent less than its burst.
func mayBorrow(c *call, full []*writer) bool {
	exhausted := func(w *writer) bool { return w.lent.Load() >= int64(w.limiter.Burst()) }
	return c.opts.Resent && !slices.ContainsFunc(full, exhausted)
}

// rejectWhole rejects all messages of a call. They all count at the full partitions, because the others must
// not look throttled.
func rejectWhole(c *call, writers, full []*writer) {
	for i, w := range writers {
		if !slices.Contains(full, w) {
			w = full[0]
		}
		w.reject([]*pending{&c.items[i]}, ErrThrottled)
	}
}
