package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
)

// tagQueue serves TagQueue. Limits: 50 tags per queue, keys of 1-128 and values of
// 0-256 characters.
func (s *Server) tagQueue(ctx context.Context, c *request.Call, r *api.TagQueueRequest) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if len(r.Tags) == 0 {
		return nil, api.Missing("Tags")
	}
	if err := api.CheckTags(r.Tags, q.Tags); err != nil {
		return nil, err
	}
	if err := s.guard.MayChangeTags(c.Auth(), &q.Queue); err != nil {
		return nil, err
	}
	_, err = s.catalog.SetTags(ctx, q.Name, r.Tags, nil)
	return &api.Nothing{}, err
}
