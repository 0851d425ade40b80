package topics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync/atomic"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/notification"
	"sqsgate/gateway/sns"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/sns/relay"
)

// router implements relay.Router for one subscription.
type router struct {
	s       *Service
	created catalog.Queue // the entry as it was when the router was made
	sub     Subscription  // its Attributes may be stale; use settings
	start   map[int64]int64
	idSalt  uint64 // of the topic's entry, which Publish uses
	log     *slog.Logger

	parsed  atomic.Pointer[settings]
	tally   tally
	failure atomic.Pointer[error] // of the last batch, or nil if it succeeded
}

// settings are the parsed attributes of a subscription.
type settings struct {
	attributes map[string]string
	notification.Subscription
	deadLetters string // name of the dead-letter queue, or ""
}

// newRouter returns nil if the subscription has been deleted.
func (s *Service) newRouter(q *catalog.Queue) *router {
	sub := subscriptionOf(*q)
	topic, _, _ := s.entries.Look(entry.Topic(sub.Topic))
	now, start, ok := s.entries.Look(q.Name)
	if !ok || now.Incarnation != q.Incarnation {
		return nil
	}
	return &router{
		s: s, created: *q, sub: sub, start: start, idSalt: topic.IDSalt,
		log: s.opts.Logger.With(slog.String("sns_topic", sub.Topic), slog.String("queue", sub.Queue)),
	}
}

// entry returns the subscription's current entry, or false if it has been deleted.
func (r *router) entry() (catalog.Queue, bool) {
	q, _, ok := r.s.entries.Look(r.created.Name)
	return q, ok && q.Incarnation == r.created.Incarnation
}

// Start implements relay.Router.
func (r *router) Start(partition int64) int64 { return r.start[partition] }

// Deliver implements relay.Router.
func (r *router) Deliver(ctx context.Context, batch []relay.Message, w relay.Writer) (done int, err error) {
	q, ok := r.entry()
	if !ok {
		retry.Wait(ctx, lookupTimeout, nil) // the shared consumer is being stopped
		return 0, errors.New("the subscription has been deleted")
	}
	current, err := r.settings(q.Attributes)
	if err == nil {
		d := delivery{router: r, settings: current, batch: batch, writer: w}
		done, err = d.run(ctx)
	}
	if err != nil {
		err = fmt.Errorf("delivering from SNS topic %s to queue %s: %w", r.sub.Topic, r.sub.Queue, err)
		r.failure.Store(&err)
		return done, err
	}
	r.failure.Store(nil)
	return done, nil
}

// settings parses the attributes, unless they are the same as in the last call.
func (r *router) settings(attributes map[string]string) (*settings, error) {
	if last := r.parsed.Load(); last != nil && maps.Equal(last.attributes, attributes) {
		return last, nil
	}
	parsed, err := sns.SubscriptionSettingsOf(attributes)
	if err != nil {
		return nil, err
	}
	opts := &r.s.opts
	arn := sns.TopicARN(opts.Region, opts.Account, r.sub.Topic)
	now := &settings{
		attributes: attributes, deadLetters: opts.QueueName(parsed.DeadLetterARN),
		Subscription: notification.Subscription{
			ARN: arn + ":" + r.sub.ID, TopicARN: arn, FIFO: r.created.FIFO, Raw: parsed.Raw, Filter: parsed.Filter,
			Endpoint: opts.PublicURL, Encodings: opts.Encodings,
		},
	}
	r.parsed.Store(now)
	return now, nil
}

// publication adds the IDs that Publish returned for a message.
func (r *router) publication(m *relay.Message) notification.Publication {
	p := notification.Publication{
		Record: m.Record, Millis: m.Millis,
		MessageID: codec.SaltedMessageID(r.s.opts.Database, r.created.Topic, r.idSalt, m.Partition, m.Offset),
	}
	if r.created.FIFO {
		p.SequenceNumber = codec.SequenceNumber(m.Depth, m.Offset)
	}
	return p
}
