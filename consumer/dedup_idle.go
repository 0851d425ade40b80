package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/internal/dedup"
)

const (
	// idleAfter is how long after the last message of a FIFO partition its deduplication
	// IDs are freed.
	idleAfter = dedup.Interval + time.Minute
	// clockSlack is how far the server's clock may be behind.
	clockSlack = time.Minute
	// A partition with manyIDs frees the expired ones every idleStep until then, because the budget
	// has already given their memory to other queues.
	manyIDs  = 10_000
	idleStep = 30 * time.Second
)

// idleTimer schedules the freeing of IDs. Times are in ms.
type idleTimer struct {
	at   int64 // the next time; 0 = none
	last int64 // the last time, unless more messages arrive
}

// gotIDs restarts the timer after a FIFO partition has received IDs.
func (ep *epoch) gotIDs(now int64) {
	ep.idling.last = now + idleAfter.Milliseconds()
	ep.scheduleIdle(now)
}

func (ep *epoch) scheduleIdle(now int64) {
	switch t := &ep.idling; {
	case ep.machine.IDs() >= manyIDs && now < t.last:
		t.at = min(now+idleStep.Milliseconds(), t.last)
	case now < t.last:
		t.at = t.last
	default:
		t.at = 0
	}
}

// idle frees the expired deduplication IDs of a partition that receives no messages.
func (ep *epoch) idle(now int64) {
	if ep.idling.at == 0 || now < ep.idling.at {
		return
	}
	ep.scheduleIdle(now)
	ep.window.Expire()
	ep.spawn(func(ctx context.Context) {
		end, err := ep.source.End(ctx)
		if err != nil {
			return // they are freed with the next messages
		}
		ep.owner.inspect(func(serving *epoch) {
			if serving == ep && ep.machine.Cursor() >= end {
				ep.machine.Idle(now - clockSlack.Milliseconds())
			}
		})
	})
}
