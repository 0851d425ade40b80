package topics

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/fanout"
	"sqsgate/gateway/internal/sns/notification"
	"sqsgate/internal/retry"
)

const (
	// absentFor is how long Lookup does not ask the topic server again for a queue that it lacks. Only a topic that
	// another application creates meanwhile is overlooked, and Recheck finds that before a publication is dropped.
	absentFor = 10 * time.Second
	// recheckRate bounds the calls of Recheck per second that ask the topic server, over all subscriptions. Each covers
	// all publications that have been read, so the bound delays a subscription, but does not limit its throughput.
	recheckRate = 50
	// recheckPoll is how often a waiting Recheck looks for its queue in the catalog's memory.
	recheckPoll = 200 * time.Millisecond
)

// Access decides whether a topic may deliver to a queue.
type Access func(topicARN string, q *catalog.Queue) fanout.Access

// queues implements fanout.Queues for one subscription.
type queues struct {
	catalog  *catalog.Catalog
	access   Access
	topicARN string
	rechecks *rate.Limiter // shared by all subscriptions

	mu sync.Mutex
	// absent has the time at which the topic server lacked the subscription's queue or its dead-letter queue.
	absent map[string]time.Time
}

// Lookup returns a queue, or nil if it does not exist or only receives. The catalog need not catch up for each call, because no
// publication is dropped before a catch-up that began after it was read.
func (c *queues) Lookup(ctx context.Context, name string) (*fanout.Target, error) {
	if !c.catalog.SNS().HasQueue(name) && c.wasAbsent(name) {
		return nil, nil
	}
	return c.find(ctx, name)
}

// Recheck returns a queue without relying on an earlier response of the topic server.
func (c *queues) Recheck(ctx context.Context, name string) (*fanout.Target, error) {
	if err := c.awaitTurn(ctx, name); err != nil {
		return nil, err
	}
	return c.find(ctx, name)
}

// awaitTurn waits until the topic server may be asked for a queue, or until the catalog has the queue.
func (c *queues) awaitTurn(ctx context.Context, name string) error {
	if c.catalog.SNS().HasQueue(name) {
		return nil
	}

	turn := c.rechecks.Reserve()
	for turn.Delay() > 0 && !c.catalog.SNS().HasQueue(name) {
		if !retry.Wait(ctx, min(turn.Delay(), recheckPoll), nil) {
			turn.Cancel()
			return ctx.Err()
		}
	}
	return nil
}

// find asks the catalog for a queue. The catalog asks the topic server for one that it lacks.
func (c *queues) find(ctx context.Context, name string) (*fanout.Target, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	q, err := c.catalog.SNS().Target(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) || errors.Is(err, catalog.ErrRejected) {
		c.noteAbsent(name)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if q.ReceiveOnly() { // It was created after the subscription.
		return nil, nil
	}
	return &fanout.Target{
		Name:       q.Name,
		Topic:      q.Topic,
		WriteSpeed: int(api.QueueInt(q.Attributes, api.AttrPartitionWriteSpeedBytes)),
		Access:     c.access(c.topicARN, &q),
		Queue: notification.Queue{
			FIFO:         q.FIFO,
			DelaySeconds: int(api.QueueInt(q.Attributes, api.AttrDelaySeconds)),
		},
	}, nil
}

// wasAbsent reports whether the topic server has lacked a queue within absentFor.
func (c *queues) wasAbsent(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	checked, ok := c.absent[name]
	return ok && time.Since(checked) < absentFor
}

func (c *queues) noteAbsent(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.absent == nil {
		c.absent = make(map[string]time.Time, 1)
	}
	for other, checked := range c.absent { // a redrive policy may have named it
		if time.Since(checked) >= absentFor {
			delete(c.absent, other)
		}
	}
	c.absent[name] = time.Now()
}

// Missing has the catalog check a queue. It removes the queue once several checks have confirmed the loss.
func (c *queues) Missing(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, _ = c.catalog.Check(ctx, name)
}
