package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// maxHandOffs limits how many queues are closed concurrently after their ownership has passed to other gateways.
	// handOffTimeout bounds each close, because the new owner waits no longer.
	maxHandOffs    = 64
	handOffTimeout = time.Second
)

// HandOff closes the shards of a queue that are open here although other gateways now own them, and waits
// until they are closed.
func (c *Consumer) HandOff(topic, consumer string) {
	for key := range allShards(topic, consumer) {
		c.handOff(key)
	}
}

// HandOffAll closes all open queues that other gateways now own, and waits until they are closed. It stops waiting soon after ctx ends.
//
// A gateway that shuts down must call HandOffAll while the new owners can still wait for that gateway in Home.HandOff.
// Otherwise the new owners would fence the journals before the gateway has written its last records.
func (c *Consumer) HandOffAll(ctx context.Context) {
	c.handOffMoved(ctx)
	c.mu.RLock()
	stopping := slices.Collect(maps.Values(c.dropping))
	c.mu.RUnlock()
	for _, done := range stopping {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// handOff closes a queue that another gateway now owns, if it is open. Its journal gets a final
// snapshot, and waiting calls fail with ErrMoved.
func (c *Consumer) handOff(key queueKey) {
	c.mu.Lock()
	c.awaitDrop(key) // another caller may be closing the queue, and it may have been reopened meanwhile
	q := c.queues[key]
	if q == nil || c.closed || c.here(q.spec) {
		c.mu.Unlock()
		return
	}
	done := c.beginDrop(key)
	c.mu.Unlock()
	c.metrics.handedOff.Inc()
	q.stopWithin(ErrMoved, handOffTimeout)
	c.endDrop(key, done)
}

func (c *Consumer) here(spec *Spec) bool { return c.opts.Home.Here(spec.Key()) }

// watchHome closes the queues that other gateways come to own, until the Consumer is closed.
func (c *Consumer) watchHome() {
	for {
		changed := c.opts.Home.Changed()
		c.handOffMoved(context.Background())
		select {
		case <-changed:
		case <-c.closing:
			return
		}
	}
}

// handOffMoved closes the queues that this process no longer owns, maxHandOffs at a time. A queue stays open if this process
// regains ownership before the close begins, or if ctx ends first.
func (c *Consumer) handOffMoved(ctx context.Context) {
	var list []queueKey
	c.mu.Lock()
	for key, s := range c.closedQueues {
		if !c.here(&Spec{Topic: key.topic, Consumer: key.consumer, Shard: key.shard, Shards: s.shards}) {
			delete(c.closedQueues, key) // another gateway serves the queue now
		}
	}
	for key, q := range c.queues {
		if !c.here(q.spec) {
			list = append(list, key)
		}
	}
	c.mu.Unlock()
	var leaving errgroup.Group
	leaving.SetLimit(maxHandOffs)
	for _, key := range list {
		leaving.Go(func() error {
			if ctx.Err() == nil {
				c.handOff(key)
			}
			return nil
		})
	}
	_ = leaving.Wait() // there are no errors
}
