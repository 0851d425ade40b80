package fanout

import (
	"sync/atomic"
	"time"

	"sqsgate/internal/clock"
)

// outcome is what a subscription did with an SNS message.
type outcome uint8

const (
	delivered outcome = iota
	filtered
	deadLettered
	dropped
	expired
	outcomes // the number of outcomes
)

func (o outcome) String() string {
	return [outcomes]string{"delivered", "filtered", "dead_lettered", "dropped", "expired"}[o]
}

// logInterval is the shortest time between two log lines about a subscription's messages with the
// same outcome.
const logInterval = time.Minute

// outcomeCounters counts a subscription's messages by outcome, since this gateway began to deliver them. It is safe for
// concurrent use.
type outcomeCounters struct {
	counts [outcomes]atomic.Int64
	logged [outcomes]atomic.Int64 // time of the last log line, ns since the epoch
	reason atomic.Pointer[error]  // the most recent reason why a message did not reach the queue
}

// add counts n messages, with the reason why they did not reach their queue, or nil. It returns the new total, and
// whether a rate-limited warning should be logged now.
func (t *outcomeCounters) add(o outcome, n int64, reason error) (count int64, due bool) {
	count = t.counts[o].Add(n)
	if reason == nil {
		return count, false
	}
	latest := reason // the copy keeps the argument off the heap
	t.reason.Store(&latest)
	last := t.logged[o].Load()
	now := clock.Steady(time.Now())
	return count, now-last >= int64(logInterval) && t.logged[o].CompareAndSwap(last, now)
}
