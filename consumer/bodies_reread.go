package consumer

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// reread fills in the bodies at the given ascending offsets. Messages that retention has removed meanwhile
// are left out of the response.
func (ep *epoch) reread(ctx context.Context, c *call, offsets []int64) error {
	// The wait ends when the caller leaves, but the read continues.
	ctx, cancel := c.whileWanted(ctx)
	defer cancel()
	err := ep.readBodies(ctx, c, offsets)
	switch {
	case errors.Is(err, ErrBusy):
		return err
	case err != nil:
		if ctx.Err() == nil {
			ep.log.Warn("failed to reread message bodies", slog.Any("error", err))
		}
		return ErrUnavailable
	}
	c.received = slices.DeleteFunc(c.received, func(r Received) bool { return r.Handle == "" })
	if len(c.received) < len(c.leased) {
		ep.dropRemoved(ctx)
	}
	return nil
}

// keptByOwner returns a log whose responses go to the owner's cache.
func (ep *epoch) keptByOwner() fetch.Log {
	return ep.random.KeptBy(func(messages []ydb.Message) {
		ep.post(event{kind: eventReread, response: ep.bodies.Arrived(messages)})
	})
}

// readBodies is the reading of reread. Its errors include ErrBusy.
func (ep *epoch) readBodies(ctx context.Context, c *call, offsets []int64) error {
	room := true
	err := ep.keptByOwner().Each(ctx, offsets, func(m *ydb.Message) bool {
		room = ep.addBody(c, m)
		return room
	})
	if !room {
		return ErrBusy
	}
	return err
}

// addBody adds a message to the response of a receive, and reports whether there was memory for it.
func (ep *epoch) addBody(c *call, m *ydb.Message) bool {
	if !ep.hold(c, m) {
		return false
	}
	i := slices.IndexFunc(c.leased, func(d lease.Delivery) bool { return d.Offset == m.Offset })
	own := bodies.Detach(m) // Only this message is charged, not the response it came in.
	c.received[i] = ep.received(c.leased[i], &own)
	return true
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
