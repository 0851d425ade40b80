package broker

import (
	"context"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/operator"
	"sqsgate/partition"
)

// checkTimeout limits how long SendChecked waits for the partitions' end offsets before it sends.
const checkTimeout = 3 * time.Second

// SendChecked is like Send, but also reports whether the first message was stored or dropped as a duplicate. For a FIFO
// queue, it fetches the end offsets before sending. A duplicate is acknowledged with its original's offset, which is
// below them. This method needs no support from the gateway that owns the queue, and does not mistake an internal retry
// for a duplicate.
func (b *Broker) SendChecked(ctx context.Context, q *Queue, messages []codec.Message, opts partition.WriteOptions) ([]Sent, operator.SendOutcome) {
	if !q.FIFO {
		return b.Send(ctx, q, messages, 0, opts), operator.SendStored
	}

	describing, cancel := context.WithTimeout(ctx, checkTimeout)
	before, err := b.describe(describing, q)
	cancel()

	sent := b.Send(ctx, q, messages, 0, opts)
	first := &sent[0]
	if err != nil || first.end == 0 { // An owner that runs an early release reports no offset.
		return sent, operator.SendUnknown
	}

	for _, p := range before {
		if p.Partition == first.partition && first.end <= p.End {
			return sent, operator.SendDropped
		}
	}
	return sent, operator.SendStored
}
