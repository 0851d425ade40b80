package catalog

import (
	"context"

	snsentry "sqsgate/internal/sns/entry"
)

// This file says whether the topic and the consumer of a queue may belong to another application.

// OnOwnTopic reports whether a gateway is known to have created the topic of the queue. Only such a topic has an IDSalt.
func (q *Queue) OnOwnTopic() bool { return q.IDSalt != 0 }

// MayBeForeign reports whether another application may be reading with the consumer of the queue. That is so for a
// named consumer, and for any consumer of a topic that no gateway has created.
func (c *Catalog) MayBeForeign(q *Queue) bool { return !q.OnOwnTopic() || c.hasNamedConsumer(q) }

// OnlyFound reports whether the queue's consumer was found on an existing topic, and the queue was never opened.
// Such a queue has neither a stored MessageRetentionPeriod nor a journal. OnlyFound returns false if it cannot
// establish that.
func (c *Catalog) OnlyFound(ctx context.Context, q *Queue) bool {
	onlyFound, _ := c.CheckOnlyFound(ctx, q) // It is false with an error.
	return onlyFound
}

// CheckOnlyFound is OnlyFound for a caller to whom a queue in use is not the safe assumption. It also returns the error
// of the search for the journal.
func (c *Catalog) CheckOnlyFound(ctx context.Context, q *Queue) (bool, error) {
	if !c.MayBeForeign(q) || snsentry.Is(q.Name) || q.Attributes[attrRetention] != "" {
		return false, nil
	}

	// The releases without flat journals did not record who had created a topic.
	if !q.FlatJournal || c.opts.StatePath == nil {
		return false, nil
	}

	journal := c.opts.StatePath(*q)
	described, err := c.server.Describe(ctx, journal)
	if err != nil || described != nil {
		return false, err
	}

	// The server also reports a topic as missing if the gateway may not describe it.
	listed, err := c.server.Listed(ctx, journal)
	if listed { // Listed also returns true if it could not look into the journal's directory.
		return false, &HiddenError{Queue: q.Name, Topic: journal}
	}
	return err == nil, err
}

func (c *Catalog) hasNamedConsumer(q *Queue) bool { return q.Consumer != c.opts.Consumer }
