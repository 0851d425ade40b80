package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
)

// untagQueue serves UntagQueue. Keys that do not exist are ignored.
func (s *Server) untagQueue(ctx context.Context, c *request.Call, r *api.UntagQueueRequest) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if len(r.Keys) == 0 {
		return nil, api.Missing("TagKeys")
	}
	if err := s.guard.MayChangeTags(c.Auth(), &q.Queue); err != nil {
		return nil, err
	}
	_, err = s.catalog.SetTags(ctx, q.Name, nil, r.Keys)
	return &api.Nothing{}, err
}
