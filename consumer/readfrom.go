package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer/lease"
)

// The topic's owner can set read_from on the queue's consumer. As for every reader of the
// consumer, messages that were written before it are not for the queue: they count as
// finished. A change applies to what is loaded from the next look at the topic on.

// readFrom is the read_from of the consumer, zero if it has none.
func (ep *epoch) readFrom() time.Time {
	if ms := ep.remote.readFrom.Load(); ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}

// skipUnread passes over a partition that has nothing but messages from before read_from:
// the server would not send any of them, and be silent.
func (ep *epoch) skipUnread(ctx context.Context) error {
	from, end := ep.readFrom(), ep.assignment.end(ep.owner.partition)
	if from.IsZero() || ep.machine.Cursor() >= end {
		return nil
	}
	last, ok, err := ep.source.At(ctx, end-1)
	if err != nil {
		return fmt.Errorf("looking for messages since read_from: %w", err)
	}
	if ok && last.WriteTime < from.UnixMilli() {
		ep.input(ep.now(), lease.Input{Kind: lease.Gap, Upto: end})
	}
	return nil
}
