package catalog

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/internal/ydb"
)

// Check returns the queue after asking the server whether its topic and consumer
// are still there. A queue that has lost them is ErrNotFound, and forgotten when that was
// seen often enough; when the topic was made again it is the queue in its new
// incarnation. For callers that find the topic gone.
func (c *Catalog) Check(ctx context.Context, name string) (Queue, error) {
	e, err := c.get(ctx, name)
	if err != nil {
		return Queue{}, err
	}
	alive, err := c.verify(ctx, e)
	if err != nil {
		return Queue{}, fmt.Errorf("checking queue %s: %w", e.Name, err)
	}
	if alive {
		return e.Queue, nil
	}
	return c.Get(ctx, name)
}

// verify reports whether the topic and the consumer of the bound queue e exist. When they
// do not it forgets the queue, or returns errMissing as long as that is too early.
func (c *Catalog) verify(ctx context.Context, e entry) (bool, error) {
	t, err := c.server.describe(ctx, e.Topic)
	if err != nil {
		return false, err
	}
	if t == nil {
		// A server says the same of a topic that may not be described.
		there, err := c.server.listed(ctx, e.Topic)
		if err != nil {
			return false, err
		}
		if c.noteHidden(ctx, e, there); there {
			return false, unavailable(&HiddenError{Queue: e.Name, Topic: e.Topic})
		}
	}
	consumer := consumerOf(t, e.Consumer)
	switch {
	case t == nil:
		return false, c.missed(ctx, e, "the topic is gone")
	case !ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf())):
		return false, c.forget(ctx, e, "the topic was made again")
	case consumer == nil && c.madeWithAnother(e, t):
		return false, unavailable(&AnotherConsumerError{Queue: e.Name, Wanted: e.Consumer, There: formerConsumer})
	case consumer == nil:
		return false, c.missed(ctx, e, "the consumer is gone")
	case shared(consumer):
		return false, c.forget(ctx, e, "the consumer is a shared one")
	}
	c.noteHidden(ctx, e, false)
	c.found(e.Name)
	return true, nil
}

// missed forgets a queue that was looked for in vain often enough; before that it is
// errMissing.
func (c *Catalog) missed(ctx context.Context, e entry, why string) error {
	if !c.lookedInVain(ctx, e, why) {
		return errMissing
	}
	return c.forget(ctx, e, why)
}

// gone reports that err says there is no queue, which is an answer and no fault.
func gone(err error) bool {
	var shared *SharedConsumerError
	return errors.Is(err, ErrNotFound) || errors.As(err, &shared)
}
