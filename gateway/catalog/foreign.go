package catalog

import (
	"context"

	snsentry "sqsgate/internal/sns/entry"
)

// This file says whether the topic and the consumer of a queue may belong to another application. The rule is:
//
// A topic is sqsgate's if sqsgate created it. topic@consumer is a queue once CreateQueue or a declaration has added the
// consumer, or a client has received from it or set its period. Until then, looking takes nothing from it.
//
// That is OnOwnTopic and CheckOnlyFound. The other checks serve where the rule would cost a call, or is not known to hold.
//
//	check                 true for                                       decides
//	--------------------  ---------------------------------------------  ------------------------------------------------
//	OnOwnTopic            a topic that a gateway is known to have        whether retention is raised unasked, and whether
//	                      created                                        a rollback or a deletion spares the topic
//	mayHaveCreatedTopic   that, or a queue from before salts were        whether the split threshold is lowered, and
//	                      recorded                                       whether dropping the topic is logged as a warning
//	mayCreateOrDropTopic  every queue, even on another application's     whether an entry creates a missing topic, and
//	                      topic; an SNS topic without a YdbTopic         whether its deletion can drop one
//	MayBeForeign          a named consumer, or any consumer of another   whether a count leaves the queue closed; a journal
//	                      application's topic                            proves no use, as earlier counts have left some
//	repairAwaitsUse       a named consumer of another application's      whether its availability period waits for a
//	                      topic                                          CreateQueue, a declaration or a receive
//	CheckOnlyFound        MayBeForeign, without a stored period and      what a first period reaches; for a named consumer,
//	                      without a journal                              lowering retention, moves, notes and warnings
//	OnlyFound             the same, but false if the check fails         only what a view shows

// OnOwnTopic reports whether a gateway is known to have created the topic of the queue. Only such a topic has an IDSalt.
func (q *Queue) OnOwnTopic() bool { return q.IDSalt != 0 }

// mayHaveCreatedTopic reports whether a gateway may have created the topic of q. A salt proves that. The releases
// without flat journals recorded no salt, so only the topic's settings tell for their queues.
func mayHaveCreatedTopic(q *Queue) bool { return q.OnOwnTopic() || !q.FlatJournal }

// mayCreateOrDropTopic reports whether the entry may create and drop its topic. It says nothing of who has created it.
func (e *entry) mayCreateOrDropTopic() bool { return e.sns == nil || e.sns.Owner }

// MayBeForeign reports whether another application may be reading with the consumer of the queue. That is so for a
// named consumer, and for any consumer of a topic that no gateway has created.
func (c *Catalog) MayBeForeign(q *Queue) bool { return !q.OnOwnTopic() || c.hasNamedConsumer(q) }

// repairAwaitsUse reports whether the queue has a named consumer on another application's topic.
func (c *Catalog) repairAwaitsUse(q *Queue) bool { return !q.OnOwnTopic() && c.hasNamedConsumer(q) }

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
