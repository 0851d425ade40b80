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
func (pl *partitionLoop) reread(ctx context.Context, c *call, offsets []int64) error {
	// The wait ends when the caller leaves, but the read continues.
	ctx, cancel := c.whileWanted(ctx)
	defer cancel()
	err := pl.readBodies(ctx, c, offsets)
	switch {
	case errors.Is(err, ErrBusy):
		return err
	case err != nil:
		if ctx.Err() == nil {
			pl.log.Warn("failed to reread message bodies", slog.Any("error", err))
		}
		return ErrUnavailable
	}
	c.received = slices.DeleteFunc(c.received, func(r Received) bool { return r.Handle == "" })
	if len(c.received) < len(c.leased) {
		pl.dropRemoved(ctx)
	}
	return nil
}

// keptByOwner returns a log whose responses go to the owner's cache.
func (pl *partitionLoop) keptByOwner() fetch.Log {
	return pl.random.KeptBy(func(messages []ydb.Message) {
		pl.post(bodiesReread{pl.bodies.Arrived(messages)})
	})
}

// readBodies is the reading of reread. Its errors include ErrBusy.
func (pl *partitionLoop) readBodies(ctx context.Context, c *call, offsets []int64) error {
	room := true
	err := pl.keptByOwner().Each(ctx, offsets, func(m *ydb.Message) bool {
		room = pl.addBody(c, m)
		return room
	})
	if !room {
		return ErrBusy
	}
	return err
}

// addBody adds a message to the response of a receive, and reports whether there was memory for it.
func (pl *partitionLoop) addBody(c *call, m *ydb.Message) bool {
	if !pl.hold(c, m) {
		return false
	}
	i := slices.IndexFunc(c.leased, func(d lease.Delivery) bool { return d.Offset == m.Offset })
	own := bodies.Detach(m) // Only this message is charged, not the response it came in.
	c.received[i] = pl.received(c.leased[i], &own)
	return true
}

// dropRemoved removes the loaded messages that the topic no longer holds. They would otherwise be
// leased again and again until they expire, and block their FIFO groups.
func (pl *partitionLoop) dropRemoved(ctx context.Context) {
	partitions, _ := pl.client.offsets(ctx) // after a failure, the next delivery of such a message retries
	if p := partitions[pl.owner.partition]; p != nil {
		pl.owner.inspect(func(serving *partitionLoop) {
			serving.input(serving.now(), lease.Input{Kind: lease.Sweep, Upto: min(p.Start, p.End)})
		})
	}
}
