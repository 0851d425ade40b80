package topics

import (
	"context"
	"errors"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// PublishedBefore returns the publish time of a message that is older than limit and still pending for
// a subscription, or the zero time if there is none. name is the subscription's name in the catalog.
func (s *Service) PublishedBefore(ctx context.Context, name string, limit time.Time) (time.Time, error) {
	q, delivery, ok := s.entries.Delivery(name)
	switch {
	case !ok:
		return time.Time{}, catalog.ErrNotFound
	case delivery.Stage == entry.OwnConsumer:
		return s.opts.Consumer.SentBefore(ctx, s.subscriptionSpec(&q), limit, false)
	case delivery.Stage != entry.Cursor:
		return time.Time{}, errors.New("the subscription is being converted after an upgrade")
	}

	topic, err := s.Topic(ctx, subscriptionOf(q).Topic)
	if err != nil {
		return time.Time{}, err
	}
	return s.opts.Consumer.UnfollowedBefore(ctx, s.Spec(&topic), limit, q.Incarnation, startOf(delivery))
}
