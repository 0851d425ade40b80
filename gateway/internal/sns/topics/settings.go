package topics

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/fanout"
	"sqsgate/gateway/internal/sns/notification"
	"sqsgate/gateway/sns"
)

func (s *Service) newSubscription(q *catalog.Queue) *fanout.Subscription {
	sub := subscriptionOf(*q)
	return fanout.NewSubscription(queues{s.opts.Catalog, s.opts.Access, sns.TopicARN(s.opts.Region, s.opts.Account, sub.Topic)},
		s.opts.Logger.With(slog.String("sns_topic", sub.Topic), slog.String("queue", sub.Queue)))
}

// settingsOf parses the attributes of a subscription.
func (s *Service) settingsOf(q *catalog.Queue) *fanout.Settings {
	sub := subscriptionOf(*q)
	o := &s.opts
	parsed, err := sns.SubscriptionSettingsOf(q.Attributes)
	arn := sns.TopicARN(o.Region, o.Account, sub.Topic)
	return &fanout.Settings{
		Subscription: notification.Subscription{
			ARN: arn + ":" + sub.ID, TopicARN: arn, FIFO: q.FIFO, Raw: parsed.Raw, Filter: parsed.Filter,
			Endpoint: o.PublicURL, Encodings: o.Encodings,
		},
		Topic: sub.Topic, Queue: sub.Queue, DeadLetters: o.QueueName(parsed.DeadLetterARN),
		Retention: time.Duration(api.QueueInt(q.Attributes, api.AttrRetention)) * time.Second, ExpiredBefore: q.ExpiredBefore,
		PolicyBytes: len(q.Attributes[sns.AttrFilterPolicy]), Err: err,
	}
}

// Access decides whether a topic may deliver to a queue.
type Access func(topicARN string, q *catalog.Queue) fanout.Access

// queues implements fanout.Queues for a subscription of one topic.
type queues struct {
	catalog  *catalog.Catalog
	access   Access
	topicARN string
}

// Lookup returns a queue, or nil if it does not exist. A message may be dropped for that reason, so
// the result reflects every creation that any gateway has acknowledged.
func (c queues) Lookup(ctx context.Context, name string) (*fanout.Target, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if !c.catalog.Has(name) {
		if err := c.catalog.SNS().CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	q, err := c.catalog.Get(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) || errors.Is(err, catalog.ErrRejected) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &fanout.Target{Name: q.Name, Topic: q.Topic, Access: c.access(c.topicARN, &q), Queue: notification.Queue{
		FIFO:            q.FIFO,
		MaxMessageBytes: int(api.QueueInt(q.Attributes, api.AttrMaximumMessageSize)),
		DelaySeconds:    int(api.QueueInt(q.Attributes, api.AttrDelaySeconds)),
	}}, nil
}

// Missing has the catalog check a queue. It removes the queue once several checks have confirmed the loss.
func (c queues) Missing(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, _ = c.catalog.Check(ctx, name)
}
