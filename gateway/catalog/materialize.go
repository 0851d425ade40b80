package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// materialize creates the journal, the topic and the consumer of a queue that is in the log, and
// records that they exist. It is idempotent and may run on any gateway. If the server rejects the
// settings or a database limit is reached, the queue is rolled back. After any other error it stays
// in the log, and the next request or scan continues the work.
func (c *Catalog) materialize(ctx context.Context, e entry) (entry, error) {
	return c.materializeFrom(ctx, e, false)
}

// materializeFrom is materialize. isNew means that the caller has just written the queue's create
// record, so that the describe calls that would find nothing can be skipped.
func (c *Catalog) materializeFrom(ctx context.Context, e entry, isNew bool) (entry, error) {
	// The journal comes first, so that a rollback never has to drop a topic, which may be in use.
	awaitState, err := c.beginState(ctx, e, isNew)
	if ydb.OverLimit(err) {
		return entry{}, c.rollBack(ctx, e, err, false)
	} else if err != nil {
		return entry{}, err
	}
	t, created, err := c.ensureTopic(ctx, e, isNew && e.IDSalt != 0) // a salt means that there was no topic
	stateErr := awaitState()
	if rejected(err) {
		return entry{}, c.rollBack(ctx, e, err, true)
	}
	if err != nil {
		return entry{}, err
	}
	bind := record{Op: opBind, Name: e.Name, Incarnation: e.Incarnation, TopicCreated: ydb.TopicID(t.GetSelf())}
	if !created {
		if bind.Changefeed, err = c.server.isChangefeed(ctx, e.Topic); err != nil {
			return entry{}, err
		}
	}
	o, err := c.write(ctx, bind)
	if err != nil {
		return entry{}, err
	}
	if o.verdict != applied { // deleted in the meantime
		if created {
			c.discard(ctx, e, bind.TopicCreated)
		}
		c.discardState(ctx, e)
		return entry{}, ErrNotFound
	}
	if stateErr != nil { // the journal exists, and is checked again before anything is written to it
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check the journal settings of a new queue; they will be checked when it is opened",
			slog.String("queue", e.Name), slog.Any("error", stateErr))
	}
	return o.entry, nil
}

// beginState runs createState until the journal exists. The settings of a new journal are checked
// in the background. Unless there is an error, the caller must call await for the result.
func (c *Catalog) beginState(ctx context.Context, e entry, isNew bool) (await func() error, err error) {
	exists, result := make(chan struct{}), make(chan error, 1)
	if isNew {
		ctx = ydb.ExpectNew(ctx, func() { close(exists) })
	}
	go func() { result <- c.createState(ctx, e) }()
	select {
	case <-exists:
		return func() error { return <-result }, nil
	case err := <-result:
		return func() error { return nil }, err
	}
}

// createState creates the journal. A failure is ErrUnavailable, because the client's request
// cannot be its cause, unless the database has no room.
func (c *Catalog) createState(ctx context.Context, e entry) error {
	if c.opts.CreateState == nil || e.isSNSTopic() && !e.FIFO { // nothing reads with a standard SNS topic's own consumer
		return nil
	}
	err := withRetry(ctx, func() error { return c.opts.CreateState(ctx, e.Queue) })
	if ydb.OverLimit(err) {
		return err
	}
	return asUnavailable(err)
}

// discardState removes a journal that may have been created after its queue was deleted. The
// journal of a forgotten queue stays, because the queue may return.
func (c *Catalog) discardState(ctx context.Context, e entry) {
	c.mu.RLock()
	_, forgotten := c.state.forgotten[e.Incarnation]
	now := c.state.queues[e.Name]
	c.mu.RUnlock()
	if forgotten || now.Incarnation == e.Incarnation || c.opts.CreateState == nil || !e.OwnJournal {
		return
	}
	if err := c.removeState(ctx, e); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot remove the journal of a queue that was deleted while it was being created",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// rollBack removes a queue that cannot be completed, and returns the error for its creator.
func (c *Catalog) rollBack(ctx context.Context, e entry, cause error, hasJournal bool) error {
	if now, ok := c.known(e.Name); ok && !now.bound && now.Incarnation == e.Incarnation {
		// The record leaves the journal to the scans in case this gateway cannot remove it, and lets
		// the queue return in case another gateway has just completed it.
		left := c.opts.CreateState != nil && e.OwnJournal
		o, err := c.write(ctx, record{
			Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: time.Now().Unix(), Left: left, Recall: left,
		})
		if err != nil {
			return err
		}
		if left && o.verdict == applied && !o.entry.bound {
			c.release(ctx, e, hasJournal)
		}
	}
	if errors.Is(cause, ErrRefused) {
		return cause
	}
	return rejection(cause)
}

// release removes the journal of a queue that was rolled back.
func (c *Catalog) release(ctx context.Context, e entry, hasJournal bool) {
	var err error
	if hasJournal { // a needless drop would count against the schema quota
		err = c.removeState(ctx, e)
	}
	if err == nil {
		_, err = c.write(ctx, record{Op: opReleased, Name: e.Name, Incarnation: e.Incarnation})
	}
	if err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "the journal of a queue that could not be created will be removed later",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// ensureTopic ensures that the queue has its topic and consumer. created reports whether this
// call created the topic. noTopic means that the topic has just been found not to exist.
func (c *Catalog) ensureTopic(ctx context.Context, e entry, noTopic bool) (t *Ydb_Topic.DescribeTopicResult, created bool, err error) {
	s, err := settingsOf(e.Attributes, c.opts.TopicRetention)
	if err != nil {
		return nil, false, err
	}
	if !noTopic {
		if t, err = c.server.describe(ctx, e.Topic); err != nil {
			return nil, false, err
		}
	}
	if !e.ownsTopic() && (t == nil || !ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf()))) {
		return nil, false, errNoTopic(e.Topic)
	}
	if e.isSNSTopic() {
		s.availability = snsTopicAvailability
	}
	if t == nil {
		if t, created, err = c.createTopic(ctx, e, s); err != nil {
			return nil, created, err
		}
	}
	t, err = c.ensureConsumer(ctx, t, e, s)
	return t, created, err
}

func (c *Catalog) createTopic(ctx context.Context, e entry, s settings) (t *Ydb_Topic.DescribeTopicResult, created bool, err error) {
	created, err = c.topics.Create(ctx, topicMaker{c.server}, s.wanted(e.Topic, e.Consumer), c.logger)
	if err == nil {
		t, err = c.server.describe(ctx, e.Topic)
	}
	return t, created, err
}

// ensureConsumer ensures that the topic t has the consumer. t is nil if the topic does not exist.
func (c *Catalog) ensureConsumer(ctx context.Context, t *Ydb_Topic.DescribeTopicResult, e entry, s settings) (*Ydb_Topic.DescribeTopicResult, error) {
	if shared(consumerOf(t, e.Consumer)) {
		return nil, &SharedConsumerError{Topic: e.Topic, Consumer: e.Consumer}
	}
	if t != nil && consumerOf(t, e.Consumer) == nil {
		// The topic belongs to another application, so change only what the attributes specify.
		plain, _ := settingsOf(nil, c.opts.TopicRetention)
		plain.availability = s.availability
		if req := s.alter(plain, e.Topic, e.Consumer, false); req != nil {
			if err := c.server.alter(ctx, req); err != nil {
				return nil, err
			}
		}
	}
	if t == nil {
		return nil, unavailable(fmt.Errorf("topic %s was dropped while the queue was being created", e.Topic))
	}
	return c.ensureRetention(ctx, t, e, s)
}

// ensureRetention ensures that the topic t has the consumer and retains its messages long enough.
func (c *Catalog) ensureRetention(ctx context.Context, t *Ydb_Topic.DescribeTopicResult, e entry, s settings) (*Ydb_Topic.DescribeTopicResult, error) {
	wanted := s.wanted(e.Topic, e.Consumer)
	if createdByGateway := e.IDSalt != 0; !createdByGateway && !s.retentionAsked {
		// The retention of another application's topic changes only if a client asks for a period.
		wanted.Keeps = []ydb.Keep{{Availability: s.availability}, {Retention: t.GetRetentionPeriod().AsDuration(), Less: true}}
	}
	t, err := c.topics.Protect(ctx, topicMaker{c.server}, wanted, t, c.logger)
	return t, retryChanging(err)
}
