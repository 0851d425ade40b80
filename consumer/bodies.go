package consumer

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// maxRereadWait bounds how long a receive waits for the read quota. It is less than a request's deadline.
const maxRereadWait = 5 * time.Second

// errBodiesLate means that a receive has stopped waiting for the bodies of its messages. They are returned to
// the queue, and the response is empty.
var errBodiesLate = errors.New("the bodies were not read in time")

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
	ep.spawn(func(ctx context.Context) {
		// A throttled read can take long. The leases end when the caller leaves, but the read continues.
		ctx, cancel := c.whileWanted(ctx)
		defer cancel()
		if wait := ep.rereadWait(c); wait > 0 {
			ctx, cancel = context.WithTimeoutCause(ctx, wait, errBodiesLate)
			defer cancel()
		}
		ep.finish(c, ep.reread(ctx, c, missing))
	})
}

// rereadWait returns how long a receive may wait for its bodies; 0 = as long as its caller. Only a lease that has
// not expired can be returned uncounted, so the wait ends halfway through it. Without a read quota the response
// is not cached, and the next receive would have to wait just as long.
func (ep *epoch) rereadWait(c *call) time.Duration {
	in := &c.inputs[0]
	if !ep.opts.ReadQuota || in.Kind != lease.Receive {
		return 0
	}
	return min(maxRereadWait, time.Duration(in.Visibility)*time.Millisecond/2)
}

// reread fills in the bodies at the given offsets. Messages that retention has removed meanwhile
// are left out of the response.
func (ep *epoch) reread(ctx context.Context, c *call, offsets []int64) error {
	busy := false
	err := ep.random.Each(ctx, offsets, func(m *ydb.Message) bool {
		busy = !ep.hold(c, m)
		if busy {
			return false
		}
		i := slices.IndexFunc(c.leased, func(d lease.Delivery) bool { return d.Offset == m.Offset })
		own := detach(m) // Only this message is charged, not the response it came in.
		c.received[i] = ep.received(c.leased[i], &own)
		return true
	})
	if err != nil {
		if errors.Is(context.Cause(ctx), errBodiesLate) {
			return errBodiesLate
		}
		if ctx.Err() == nil {
			ep.log.Warn("failed to reread message bodies", slog.Any("error", err))
		}
		return ErrUnavailable
	}
	if busy {
		return ErrBusy
	}
	c.received = slices.DeleteFunc(c.received, func(r Received) bool { return r.Handle == "" })
	if len(c.received) < len(c.leased) {
		ep.dropRemoved(ctx)
	}
	return nil
}

// dropRemoved removes the loaded messages that the topic no longer holds. They would otherwise be
// leased again and again until they expire, and block their FIFO groups.
func (ep *epoch) dropRemoved(ctx context.Context) {
	partitions, _ := ep.client.offsets(ctx) // after a failure, the next delivery of such a message retries
	if p := partitions[ep.owner.partition]; p != nil {
		ep.owner.inspect(func(serving *epoch) {
			serving.input(serving.now(), lease.Input{Kind: lease.Sweep, Upto: min(p.Start, p.End)})
		})
	}
}
