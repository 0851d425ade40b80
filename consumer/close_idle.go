package consumer

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/consumer/lease"
)

// A queue without a request in a while ends: its goroutines, its read session and its memory
// go. The next request opens it again, and finds it as after a restart of the process.

const (
	// idleCheck is how often queues are looked at, and idleBatch how many are closed at
	// most each time: closing writes snapshots.
	idleCheck = 15 * time.Second
	idleBatch = 500
	// summaryTimeout bounds what a queue is asked before it is closed.
	summaryTimeout = 5 * time.Second
)

// closeIdleQueues ends idle queues until the consumer is closed.
func (c *Consumer) closeIdleQueues() {
	ticker := time.NewTicker(idleCheck)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			c.closeIdle(c.opts.IdleAfter)
		case <-c.closing:
			return
		}
	}
}

// closeIdle ends the queues without a request since after.
func (c *Consumer) closeIdle(after time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	batch := 0
	for key, q := range c.queues {
		if batch == idleBatch {
			return
		}
		if !q.idle(after) || !q.closingIdle.CompareAndSwap(false, true) {
			continue
		}
		batch++
		c.ending.Go(func() {
			defer q.closingIdle.Store(false)
			c.closeIfIdle(key, q, after)
		})
	}
}

// closeIfIdle ends a queue unless messages are in flight in it that are not loaded, or
// a request has come by now.
func (c *Consumer) closeIfIdle(key queueKey, q *Queue, after time.Duration) {
	if q.busyAhead() {
		return
	}
	c.mu.Lock()
	if c.closed || c.queues[key] != q || c.dropping[key] != nil || !q.idle(after) {
		c.mu.Unlock()
		return
	}
	done := c.beginDrop(key) // a request that opens it again waits for the end
	c.mu.Unlock()
	c.metrics.idle.Inc()
	q.log.Debug("queue is idle, closing it", slog.Duration("after", after))
	ctx, cancel := context.WithTimeout(context.Background(), summaryTimeout)
	defer cancel()
	summed, err := q.summarize(ctx)
	q.stop(ErrUnavailable)
	c.mu.Lock()
	if err == nil && c.here(q.spec) {
		c.closedQueues[key] = summed
	}
	c.mu.Unlock()
	c.endDrop(key, done)
}

// touch notes a request for the queue.
func (q *Queue) touch() { q.used.Store(time.Now().UnixNano()) }

// idle reports whether the queue has had no request for a time, and nothing goes on in what is
// loaded of it.
func (q *Queue) idle(after time.Duration) bool {
	return time.Since(time.Unix(0, q.used.Load())) >= after && !q.busy()
}

// busyAhead reports whether messages are in flight or move that are not loaded: the journal
// told of them after a restart.
func (q *Queue) busyAhead() bool {
	deadline := time.NewTimer(summaryTimeout)
	defer deadline.Stop()
	for _, o := range q.assignment.serving() {
		var ahead lease.Ahead
		l, posted := o.inspect(func(ep *epoch) { ahead = ep.machine.Ahead() })
		if !posted {
			continue
		}
		select {
		case <-l.done:
		case <-deadline.C:
			return true // it has something to do
		}
		if l.ok && ahead.InFlight+ahead.Moving > 0 {
			return true
		}
	}
	return false
}

// busy reports whether something goes on in the queue without a new request: polls wait,
// messages are in flight or move.
func (q *Queue) busy() bool {
	return q.waits.waiting() || q.assignment.anyOwner(func(o *owner) bool { return o.busy.Load() })
}
