package topics

import (
	"context"

	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/sns/entry"
)

// Report is the state of a topic's subscriptions, as reported by the gateway that owns the topic. It is
// part of the peer protocol.
type Report struct {
	// Statuses is keyed by each subscription's incarnation (its unique ID). LagError is why their lags are not known.
	Statuses map[uint64]*fanout.Status `json:"statuses,omitempty"`
	LagError string                    `json:"lag_error,omitempty"`
	// Wrote holds the last offsets that one subscription has written to its queue, by partition.
	Wrote map[int64]int64 `json:"wrote,omitempty"`
	// Owed counts the awaited messages that this subscription has yet to process, unless it is denied or needs an operator.
	Owed int64 `json:"owed,omitempty"`
	// Progress accompanies Statuses if the request names published messages.
	Progress *Progress `json:"progress,omitempty"`
}

// Await waits until a subscription has processed the SNS messages up to the given offsets, by partition, or until ctx
// ends. This gateway must own the topic, which is given by its name in the catalog.
func (s *Service) Await(ctx context.Context, name string, subscription uint64, published map[int64]int64) *Report {
	q, _, ok := s.entries.Cached(name)
	if !ok {
		return new(Report)
	}
	wrote, owed := s.fanOut(&q).Await(ctx, subscription, published)
	if owed > 0 && s.lastingFailure(&q) != nil {
		owed = 0
	}
	return &Report{Wrote: wrote, Owed: owed}
}

// Report returns the status of the subscription with an incarnation, or of fanout.AllSubscriptions. This gateway must own
// the topic, which is given by its name in the catalog.
func (s *Service) Report(ctx context.Context, name string, subscription uint64) *Report {
	q, _, ok := s.entries.Cached(name)
	if !ok {
		return new(Report)
	}
	statuses, err := s.fanOut(&q).Statuses(ctx, subscription)
	if err != nil {
		return &Report{Statuses: statuses, LagError: err.Error()}
	}
	return &Report{Statuses: statuses}
}

// CursorOf returns the unique ID of a queue's subscription to an SNS topic. It returns false if there is no such
// subscription, or if it is a legacy one with a dedicated YDB consumer.
func (s *Service) CursorOf(topic, queue string) (subscription uint64, ok bool) {
	q, d, ok := s.entries.Delivery(entry.Subscription(topic, queue))
	return q.Incarnation, ok && d.Stage == entry.Cursor
}
