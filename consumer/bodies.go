package consumer

import (
	"context"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// record converts a message to a codec record.
func record(m *ydb.Message) codec.Record {
	items := make([]codec.Item, len(m.Metadata))
	for i, item := range m.Metadata {
		items[i] = codec.Item{Key: item.GetKey(), Value: item.GetValue()}
	}
	return codec.Record{Codec: m.Codec, Data: m.Data, Metadata: items, ProducerID: m.ProducerID}
}

// outlook tells the body cache when a message will be needed.
func (ep *epoch) outlook(offset int64) lease.Outlook {
	o := ep.machine.Outlook(offset)
	if o != lease.Unlikely || !ep.bodies.budget.keepInFlight {
		return o
	}
	if receives, _ := ep.machine.Lease(offset); receives > 0 {
		return inFlight
	}
	return o
}

// deliver responds to a receive whose lease is durable. If some bodies are not cached, a
// goroutine reads them again and responds.
func (ep *epoch) deliver(c *call) {
	c.received = make([]Received, len(c.leased))
	var missing []int64
	for i, d := range c.leased {
		m, ok := ep.bodies.deliver(int64(ep.clock), d.Offset, ep.outlook)
		switch {
		case !ok:
			missing = append(missing, d.Offset)
		case !ep.hold(c, &m):
			ep.finish(c, ErrBusy)
			return
		default:
			c.received[i] = ep.received(d, &m)
		}
	}
	if len(missing) == 0 {
		ep.finish(c, nil)
		return
	}
	ep.metrics.rereads.Add(float64(len(missing)))
	slices.Sort(missing)
	ep.spawn(func(ctx context.Context) { ep.finish(c, ep.reread(ctx, c, missing)) })
}
