package consumer

import (
	"context"
	"time"
)

const (
	// idleAfter is how long after the last message of a FIFO partition its deduplication
	// IDs are freed.
	idleAfter = deduplicationWindow + time.Minute
	// clockSlack is how far the server's clock may be behind.
	clockSlack = time.Minute
)

// idle frees a partition's deduplication IDs once idleAfter has passed since its last message.
func (ep *epoch) idle(now int64) {
	if ep.idleAt == 0 || now < ep.idleAt {
		return
	}
	ep.idleAt = 0
	ep.window.expire(now)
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
