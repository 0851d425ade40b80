package gateway

import (
	"errors"

	"sqsgate/consumer"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/traffic"
)

// countExpiredHandles counts the expired handles among the results of deletes or visibility changes. It updates the
// counters directly, because an expired handle can fail the request, and Traffic.Count runs only on success.
func (s *Server) countExpiredHandles(q *broker.Queue, errs []error) {
	var counts traffic.Counts
	for _, err := range errs {
		if errors.Is(err, consumer.ErrExpired) {
			counts.ExpiredHandles++
		}
	}

	if counts.ExpiredHandles > 0 {
		s.broker.Traffic.Add(broker.TrafficKey(&q.Queue), counts)
	}
}
