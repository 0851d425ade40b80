package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer/lease"
)

// An administrator of the topic can set read_from on the queue's consumer. As for any reader of the consumer, messages
// written before that time are skipped. A change applies to the messages that are loaded after the next topology refresh.

// readFrom is the read_from of the consumer, zero if it has none.
func (pl *partitionLoop) readFrom() time.Time {
	if ms := pl.client.readFrom.Load(); ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}

// skipUnread skips a partition whose messages all precede read_from. The server would send none of them, so the readahead
// would never advance. It also skips the messages that precede Spec.Start, or predate a legacy SNS subscription.
func (pl *partitionLoop) skipUnread(ctx context.Context) error {
	if first := max(pl.first, pl.spec.Start[pl.owner.partition]); first > 0 {
		pl.input(pl.now(), lease.Input{Kind: lease.Committed, Upto: first})
	}
	from := pl.readFrom()
	end := pl.describedEnd()
	if from.IsZero() || pl.machine.Cursor() >= end {
		return nil
	}
	last, err := pl.random.At(ctx, end-1)
	if err != nil {
		return fmt.Errorf("looking for messages since read_from: %w", err)
	}
	if last != nil && last.WriteTime < from.UnixMilli() {
		pl.input(pl.now(), lease.Input{Kind: lease.Gap, Upto: end})
	}
	return nil
}
