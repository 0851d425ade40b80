package catalog

import (
	"context"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/format"
	snsentry "sqsgate/internal/sns/entry"
)

// SubscribeAsEarlierRelease stores a subscription without blocks of deliveries, as releases 0.3 and 0.4 did.
func (c *Catalog) SubscribeAsEarlierRelease(ctx context.Context, req CreateRequest, stage snsentry.Stage) (Queue, error) {
	r := replica.Record{
		Op: replica.OpCreate, Name: req.Name, Incarnation: newIncarnation(), Time: c.ServerTime().Unix(), OwnJournal: true, FlatJournal: true,
		Set: req.Attributes, SNS: &replica.SNSFacts{Consumer: snsentry.NewConsumer()},
	}
	topic, queue := snsentry.Split(r.Name)
	if err := c.sns.placeSubscription(ctx, &r, topic, queue); err != nil {
		return Queue{}, err
	}
	r.SNS.Stage = stage
	r.SNS.Blocks = false

	o, err := c.log.Append(ctx, r)
	if err != nil {
		return Queue{}, err
	}
	e, err := c.creator.provision(ctx, o.Entry)
	return e.Queue, err
}

// ClaimAsEarlierRelease stores a queue that takes an existing topic for its own, as release 0.19 could.
func (c *Catalog) ClaimAsEarlierRelease(ctx context.Context, name, topicID string) error {
	_, err := c.log.Append(ctx, replica.Record{
		Op: replica.OpCreate, Name: name, Incarnation: newIncarnation(), Time: c.ServerTime().Unix(), OwnJournal: true, FlatJournal: true,
		IDSalt: newIncarnation(), Bound: true, TopicCreated: topicID,
	})
	return err
}

// CreateWithoutSalt stores a queue on an existing topic. Release 0.2 did not record who had created that topic, and later
// ones record a foreign topic.
func (c *Catalog) CreateWithoutSalt(ctx context.Context, name, topicID string, foreign bool) error {
	_, err := c.log.Append(ctx, replica.Record{
		Op: replica.OpCreate, Name: name, Incarnation: newIncarnation(), Time: c.ServerTime().Unix(), OwnJournal: true,
		FlatJournal: foreign, Foreign: foreign, Bound: true, TopicCreated: topicID,
	})
	return err
}

// CreateWithoutOrigin stores a queue on an existing consumer, as release 0.23 did.
func (c *Catalog) CreateWithoutOrigin(ctx context.Context, name, topicID string) error {
	_, err := c.log.Append(ctx, replica.Record{
		Op: replica.OpCreate, Name: name, Incarnation: newIncarnation(), Time: c.ServerTime().Unix(),
		OwnJournal: true, FlatJournal: true, Foreign: true, Bound: true, Claimed: true, TopicCreated: topicID,
	})
	return err
}

// RecordSettingsAt stores the settings with a format level, or with none if it is 0, as another release would.
func (c *Catalog) RecordSettingsAt(ctx context.Context, level format.Level) error {
	settings := c.names.Deployment()
	_, err := c.log.Append(ctx, replica.Record{Op: replica.OpSettings, Deployment: &settings, Replaces: c.Settings(), Protocol: level})
	return err
}

// AssumeLogRetention makes a running catalog act as if the server kept the records of its log for the given time. Such
// servers keep them for at least a week, which is too long for a quick test.
func (c *Catalog) AssumeLogRetention(kept time.Duration) { c.log.SetRetention(kept) }

// CheckRetention runs the periodic check of a queue's retention now.
func (c *Catalog) CheckRetention(ctx context.Context, name string) {
	e, _ := c.log.Entry(name)
	c.watch.makeDue(&e.Queue)
	c.watch.check(ctx, &e)
}
