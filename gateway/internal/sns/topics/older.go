package topics

import (
	"context"
	"errors"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// PublishedBefore returns the time of a publication before limit that a subscription has not finished, or the zero
// time if there is none. name is that of the subscription's entry.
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
