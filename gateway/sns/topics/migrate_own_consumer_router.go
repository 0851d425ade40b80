// Release 0.3 stored each subscription with a dedicated YDB consumer. This file passes the backlog of such a consumer to
// package fanout.

package topics

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"

	"sqsgate/consumer/relay"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/gateway/sns/notification"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

// router implements relay.Router for a legacy subscription with a dedicated YDB consumer.
type router struct {
	s        *Service
	created  catalog.Queue // the entry as it was when the router was made
	start    map[int64]int64
	topic    catalog.Queue // the SNS topic's entry, from which Publish also derives the IDs
	delivery *fanout.Subscription
	parsed   atomic.Pointer[parsedSettings]
}

type parsedSettings struct {
	*fanout.Settings
	attributes map[string]string
}

// newRouter returns nil if the subscription has been deleted.
func (s *Service) newRouter(q *catalog.Queue) *router {
	topic, _, _ := s.entries.Cached(entry.Topic(subscriptionOf(*q).Topic))
	now, start, ok := s.entries.Cached(q.Name)
	if !ok || now.Incarnation != q.Incarnation {
		return nil
	}
	return &router{s: s, created: *q, start: start, topic: topic, delivery: s.newSubscription(q)}
}

// entry returns the subscription's current entry, or false if it has been deleted.
func (r *router) entry() (catalog.Queue, bool) {
	q, _, ok := r.s.entries.Cached(r.created.Name)
	return q, ok && q.Incarnation == r.created.Incarnation
}

// Start implements relay.Router.
func (r *router) Start(partition int64) int64 { return r.start[partition] }

// Deliver implements relay.Router.
func (r *router) Deliver(ctx context.Context, batch []relay.Message, w relay.Writer) (done int, err error) {
	q, ok := r.entry()
	if !ok {
		retry.Wait(ctx, lookupTimeout, nil) // the consumer is being stopped
		return 0, errors.New("the subscription has been deleted")
	}
	publications := make([]*fanout.Publication, len(batch))
	for i := range batch {
		publications[i] = r.publication(&batch[i])
	}
	return r.delivery.Deliver(ctx, r.settings(&q), publications, w)
}

// settings parses the attributes, unless they are the same as in the last call.
func (r *router) settings(q *catalog.Queue) *fanout.Settings {
	last := r.parsed.Load()
	if last == nil || !maps.Equal(last.attributes, q.Attributes) {
		last = &parsedSettings{r.s.settingsOf(q), q.Attributes}
		last.Retention = 0 // the consumer expires the publications
		r.parsed.Store(last)
	}
	return last.Settings
}

// publication converts m, and adds the IDs that Publish returned for it.
func (r *router) publication(m *relay.Message) *fanout.Publication {
	p := notification.Publication{
		Record: m.Record, Millis: m.Millis,
		MessageID: r.topic.MessageID(r.s.opts.Database, m.Partition, m.Offset),
	}
	if r.created.FIFO {
		p.SequenceNumber = r.topic.SequenceNumber(m.Partition, m.Offset)
	}
	return &fanout.Publication{Publication: p, Offset: m.Offset}
}
