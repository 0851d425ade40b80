package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer/lease"
)

// An administrator of the topic can set read_from on the queue's consumer. As for any reader of the
// consumer, messages written before that time count as finished. A change applies to the messages
// that are loaded after the next topology refresh.

// readFrom is the read_from of the consumer, zero if it has none.
func (ep *epoch) readFrom() time.Time {
	if ms := ep.client.readFrom.Load(); ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}

// skipUnread skips a partition whose messages all precede read_from. The server would send none of
// them, so the readahead would never advance. It also skips what precedes an SNS subscription.
func (ep *epoch) skipUnread(ctx context.Context) error {
	if ep.first > 0 {
		ep.input(ep.now(), lease.Input{Kind: lease.Committed, Upto: ep.first})
	}
	from := ep.readFrom()
	end := ep.assignment.end(ep.owner.partition)
	if from.IsZero() || ep.machine.Cursor() >= end {
		return nil
	}
	last, err := ep.random.At(ctx, end-1)
	if err != nil {
		return fmt.Errorf("looking for messages since read_from: %w", err)
	}
	if last != nil && last.WriteTime < from.UnixMilli() {
		ep.input(ep.now(), lease.Input{Kind: lease.Gap, Upto: end})
	}
	return nil
}
