package topics

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
)

// absentFor is how long Lookup caches that a queue does not exist. The cached result can overlook only a topic
// that another application creates meanwhile, and Recheck finds that topic before a message is dropped.
const absentFor = 10 * time.Second

var errPolicyPending = errors.New("the gateway has not yet applied the declared policy")

// Access decides whether a topic may deliver to the queue q. onPath is the queue that is named after the YDB topic of q, whose
// policy can deny the delivery too. It is the zero value if there is none, or if that is q itself.
type Access func(topicARN string, q, onPath *catalog.Queue) fanout.Access

type queues struct {
	catalog       *catalog.Catalog
	denials       *denialKeeper
	policyPending func(queue string) bool
	subscription  string // its name in the catalog
	// These limit the rate at which all subscriptions look up missing queues again. Subscriptions with a dead-letter queue
	// use urgentRechecks, so that they do not wait behind those that would only drop their messages.
	rechecks, urgentRechecks *rechecks

	mu sync.Mutex
	// absent records, by name, when the subscribed queue or its dead-letter queue was last found missing.
	absent map[string]time.Time
}

// Lookup returns a queue, or nil if it does not exist or is receive-only. The result may be stale. That is safe,
// because the catalog is always refreshed between reading a message and dropping it.
func (c *queues) Lookup(ctx context.Context, name string) (*fanout.Target, error) {
	if !c.catalog.SNS().HasQueue(name) && c.wasAbsent(name) {
		return nil, nil
	}

	target, err := c.find(ctx, name)
	if errors.Is(err, fanout.ErrNotCreated) {
		return nil, nil
	}
	return target, err
}

// Recheck looks up a queue again, ignoring any cached "not found" result.
func (c *queues) Recheck(ctx context.Context, name string, urgent bool, begins func()) (*fanout.Target, error) {
	turns := c.rechecks
	if urgent {
		turns = c.urgentRechecks
	}

	// Subscriptions that wait for the same queue share one lookup. If it finds the queue, it adds the queue to the catalog,
	// from which each subscription builds its own Target.
	for !c.catalog.SNS().HasQueue(name) {
		var found *fanout.Target
		missing, err := turns.share(ctx, name, begins, func() (bool, error) {
			var err error
			found, err = c.find(ctx, name)
			return found == nil && err == nil, err
		})
		if missing {
			c.noteAbsent(name)
		}
		if missing || found != nil || err != nil {
			return found, err
		}
	}

	begins()
	return c.find(ctx, name)
}

// find asks the catalog for a queue. The catalog asks the topic server if it does not know the queue.
func (c *queues) find(ctx context.Context, name string) (*fanout.Target, error) {
	if c.policyPending(name) { // This comes first, so that the queue is not read before a change that has ended since.
		return nil, errPolicyPending
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	q, err := c.catalog.SNS().Target(ctx, name)
	if errors.Is(err, catalog.ErrOnlyConsumer) || errors.Is(err, catalog.ErrOnDemand) {
		c.noteAbsent(name)
		return nil, fanout.ErrNotCreated
	}
	if isNoQueue(err) {
		c.noteAbsent(name)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if q.ReceiveOnly() { // The queue was created after the subscription.
		return nil, nil
	}
	target := &fanout.Target{
		Name:         q.Name,
		Topic:        q.Topic,
		WriteSpeed:   int(api.QueueInt(q.Attributes, api.AttrPartitionWriteSpeedBytes)),
		FIFO:         q.FIFO,
		DelaySeconds: int(api.QueueInt(q.Attributes, api.AttrDelaySeconds)),
	}
	c.denials.describe(target, destination{subscription: c.subscription, queue: name}, &q)
	return target, nil
}

// isNoQueue reports whether an error of catalog.SNS.Target means that the queue does not exist.
func isNoQueue(err error) bool {
	return errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) || errors.Is(err, catalog.ErrRejected)
}

// wasAbsent reports whether a queue was found missing within the last absentFor.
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
	// Prune old entries, such as former dead-letter queues.
	maps.DeleteFunc(c.absent, func(_ string, checked time.Time) bool { return time.Since(checked) >= absentFor })
	c.absent[name] = time.Now()
}

// Missing asks the catalog to check whether a queue's topic still exists. The catalog removes the queue once
// several checks have confirmed the loss.
func (c *queues) Missing(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, _ = c.catalog.Check(ctx, name)
}
