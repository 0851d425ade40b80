package gateway

import (
	"context"
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/request"
)

// purgeQueue serves PurgeQueue: everything sent before the call is removed, in
// flight or not. Errors: PurgeQueueInProgress within the PurgeCooldown.
// Divergence: the purge is complete when the response is sent.
func (s *Server) purgeQueue(ctx context.Context, c *request.Call, r *api.QueueRequest) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err = s.broker.Purge(ctx, q); errors.Is(err, broker.ErrPurged) {
		return nil, api.Errorf(api.PurgeQueueInProgress, "Only one PurgeQueue operation on %s is allowed every 60 seconds.", q.Name)
	}
	return &api.Nothing{}, err
}
