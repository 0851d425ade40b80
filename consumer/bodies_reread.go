package consumer

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// maxRereadWait bounds how long a receive waits for the read quota. It is less than a request's deadline.
const maxRereadWait = 5 * time.Second

// errBodiesLate means that a receive has stopped waiting for the bodies of its messages.
var errBodiesLate = errors.New("the bodies were not read in time")

// reread fills in the bodies at the given ascending offsets. Messages that retention has removed meanwhile
// are left out of the response, and so are those that the read quota delays for too long.
func (ep *epoch) reread(ctx context.Context, c *call, offsets []int64) error {
	// The wait ends when the caller leaves, but the read continues.
	ctx, cancel := c.whileWanted(ctx)
	defer cancel()
	err := ep.readBodies(ctx, c, offsets)
	switch {
	case errors.Is(err, errBodiesLate):
		ep.returnLate(c)
		return nil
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

// readBodies is the reading of reread. Its errors include ErrBusy and errBodiesLate.
func (ep *epoch) readBodies(ctx context.Context, c *call, offsets []int64) error {
	if wait := ep.rereadWait(c); wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, wait, errBodiesLate)
		defer cancel()
	}
	var unread []int64
	for _, offset := range offsets { // What is cached must not wait behind a read.
		m := ep.random.Cached(offset)
		if m == nil {
			unread = append(unread, offset)
		} else if !ep.addBody(c, m) {
			return ErrBusy
		}
	}
	log := ep.random
	if ep.opts.ReadQuota {
		log = log.Sharing(func(response []ydb.Message) { ep.post(event{kind: eventReread, messages: response}) })
	}
	room := true
	err := log.Each(ctx, unread, func(m *ydb.Message) bool {
		room = ep.addBody(c, m)
		return room
	})
	switch {
	case !room:
		return ErrBusy
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return err
}

// addBody adds a message to the response of a receive, and reports whether there was memory for it.
func (ep *epoch) addBody(c *call, m *ydb.Message) bool {
	if !ep.hold(c, m) {
		return false
	}
	i := slices.IndexFunc(c.leased, func(d lease.Delivery) bool { return d.Offset == m.Offset })
	own := detach(m) // Only this message is charged, not the response it came in.
	c.received[i] = ep.received(c.leased[i], &own)
	return true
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

// returnLate returns the messages that have no body yet to the queue, and removes them from the call. On a FIFO
// queue, all later messages go with them, because they may be of the same groups.
func (ep *epoch) returnLate(c *call) {
	firstLate := int64(math.MaxInt64)
	for i, d := range c.leased {
		if ep.spec.FIFO && c.received[i].Handle == "" {
			firstLate = min(firstLate, d.Offset)
		}
	}
	var late, leased []lease.Delivery
	var received []Received
	for i, d := range c.leased {
		if c.received[i].Handle == "" || d.Offset > firstLate {
			late = append(late, d)
			continue
		}
		leased = append(leased, d)
		received = append(received, c.received[i])
	}
	c.leased = leased
	c.received = received
	ep.owner.returnLeases(late)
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
