package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// A non-default consumer that already exists may belong to another application. It becomes a queue only if CreateQueue
// or a declaration claims it. The consumer outlives that queue.

var (
	// ErrOnlyConsumer is the ErrNotFound of a name whose topic and consumer exist.
	ErrOnlyConsumer = fmt.Errorf("%w: %w", ErrNotFound, api.Errorf(api.QueueDoesNotExist,
		"The specified queue does not exist, but its topic has a consumer of this name. "+
			"To make a queue of that consumer, call CreateQueue or declare the queue. "+
			"If another application reads with it, use 'sqsgate readers' instead."))

	errReadersConsumer = api.Errorf(api.InvalidParameterValue,
		"The consumer belongs to a topicclient reader, which would lose its messages to the queue. "+
			"Choose another consumer, or first remove this one with 'sqsgate readers drop'.")
)

// createOnConsumer creates a queue whose non-default consumer is already on the topic t. The create record r also binds
// the queue, because the rollback of an unbound one would drop the consumer.
func (c *creator) createOnConsumer(
	ctx context.Context, want *wantedQueue, r replica.Record, t *Ydb_Topic.DescribeTopicResult,
) (e replica.Entry, err error) {
	switch consumer := ydb.ConsumerOf(t, want.consumer); {
	case ydb.Shared(consumer):
		return e, &SharedConsumerError{Topic: want.topic, Consumer: want.consumer}
	case ydb.AddedByReader(consumer):
		return e, errReadersConsumer
	}

	r.Bound = true
	r.Origin = replica.Found
	r.TopicCreated = ydb.TopicID(t.GetSelf())
	if r.Changefeed, err = c.server.IsChangefeed(ctx, want.topic); err != nil {
		return e, err
	}
	if e, err = c.claimName(ctx, want, r, t); err != nil {
		return e, err
	}

	err = c.confirmFound(ctx, &e, t)
	if err == nil {
		err = c.claim(ctx, &e, t, replica.Found)
	}
	if errors.Is(err, ErrNotFound) {
		return e, errTryAgain
	}
	if err == nil {
		c.lowerToAsked(ctx, &e)
	}
	return e, err
}

// prepareConsumer makes the existing topic t and its consumer fit the queue that the record r is about to create.
func (c *creator) prepareConsumer(
	ctx context.Context, want *wantedQueue, r *replica.Record, t *Ydb_Topic.DescribeTopicResult,
) (err error) {
	e := replica.Entry{
		Name:         r.Name,
		Topic:        want.topic,
		Consumer:     want.consumer,
		TopicCreated: r.TopicCreated,
		Incarnation:  r.Incarnation,
		FIFO:         r.FIFO,
		FlatJournal:  true,
		IDSalt:       r.IDSalt,
		Changefeed:   r.Changefeed,
		Attributes:   r.Set,
		Origin:       r.Origin,
	}

	// The queue's mark must not have to wait for the consumer's start time.
	if consumer := ydb.ConsumerOf(t, e.Consumer); !ydb.IsQueueConsumer(consumer) && !ydb.ReadFrom(consumer).IsZero() {
		err = c.watch.commitHidden(ctx, &e.Queue)
	}
	if errors.Is(err, errFutureStart) || errors.Is(err, ErrConnected) {
		return api.Errorf(api.InvalidParameterValue, "The consumer cannot become a queue yet: %v.", err)
	}

	if err == nil {
		err = c.applySettings(ctx, t, &e, want.settings)
	}
	if own := needOf(&e, want.settings); err == nil && (own.binding || own.all > 0) {
		err = c.retainer.raiseRetention(ctx, &e, own, e.Consumer)
	}
	if rejected(err) && !errors.Is(err, ErrRejected) {
		return rejection(err)
	}
	return err
}

// isGateways reports whether a consumer shows that a gateway has added it. c may be nil.
func isGateways(c *Ydb_Topic.Consumer) bool {
	return ydb.AddedByGateway(c) || ydb.IsQueueConsumerName(c.GetName())
}

// originIf returns the Origin of the consumer of e, given whether a gateway has added that.
func originIf(added bool, e *replica.Entry) replica.Origin {
	switch {
	case !e.HasNamedConsumer():
		return ""
	case added:
		return replica.Added
	}
	return replica.Found
}

// claim records that the consumer of e on the topic t is the queue's and has this origin, and marks it. It returns
// ErrNotFound if the queue has left the catalog.
func (c *creator) claim(
	ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult, origin replica.Origin,
) error {
	// A claim would rule out a consumer with a current reader's mark, so it waits until the queue's mark hides that.
	consumer := ydb.ConsumerOf(t, e.Consumer)
	awaitsMark := ydb.AddedByReader(consumer) && !ydb.HasTimedReaderMark(consumer)
	if err := c.recordOrigin(ctx, e, origin, origin != replica.Added && !awaitsMark); err != nil {
		return err
	}
	c.watch.markConsumer(ctx, e, t)
	return nil
}

// recordOrigin stores the Origin and the flag Claimed of a non-default consumer, unless e has them already. It updates
// e, or returns ErrNotFound if the queue has left the catalog.
func (c *creator) recordOrigin(ctx context.Context, e *replica.Entry, origin replica.Origin, claimed bool) error {
	isRecorded := e.Origin != "" && (e.Claimed || !claimed)
	if isRecorded || !e.HasNamedConsumer() {
		return nil
	}

	o, err := c.log.Append(ctx, replica.Record{
		Op: replica.OpSet, Name: e.Name, Incarnation: e.Incarnation, Origin: origin, Claimed: claimed,
	})
	if err != nil {
		return err
	}
	if o.Verdict != replica.Applied {
		return ErrNotFound
	}
	*e = o.Entry
	c.watch.makeDue(&e.Queue)
	return nil
}

// Claim completes a CreateQueue or a declaration that has found the existing queue q. An earlier attempt may have been
// interrupted, and an earlier release may have listed the consumer without any.
func (c *Catalog) Claim(ctx context.Context, q *Queue) error {
	if ydb.IsQueueConsumerName(q.Consumer) {
		return nil
	}

	err := ErrNotFound
	if e, found := c.log.Entry(q.Name); found {
		err = c.claimExisting(ctx, &e)
	}
	if errors.Is(err, ErrNotFound) { // The next attempt creates the queue.
		return unavailable(fmt.Errorf("queue %s was removed while its consumer was being claimed", q.Name))
	}
	return err
}

func (c *Catalog) claimExisting(ctx context.Context, e *replica.Entry) error {
	if e.Origin == replica.Added {
		return nil
	}
	t, err := c.server.Describe(ctx, e.Topic)
	consumer := ydb.ConsumerOf(t, e.Consumer)
	if err != nil || consumer == nil || ydb.AddedByGateway(consumer) {
		return err
	}

	origin, err := c.ownership.originOf(ctx, e, consumer)
	if err != nil {
		return asUnavailable(err)
	}
	if c.IsReader(e.Topic, consumer) && (origin != replica.OfReader || c.IsUntouched(ctx, &e.Queue)) {
		return errReadersConsumer
	}

	if err := c.creator.claim(ctx, e, t, origin); err != nil {
		return err
	}
	c.watch.keepUnread(ctx, e, keepCheckWait)
	return nil
}
