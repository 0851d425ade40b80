package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// addPermission serves AddPermission, which adds a statement to the queue's Policy.
//
// Limits: an unused label of 1-80 letters, digits, - and _; 7 actions; 50 accounts of 12 digits.
// A policy of more than 20 statements or 8192 bytes is rejected with OverLimit.
// Divergence: accounts are not looked up.
func (s *Server) addPermission(ctx context.Context, c *request.Call, r *api.AddPermissionRequest) (*api.Nothing, error) {
	c.Event.Target = s.queueInURL(c, r.QueueURL)
	if err := api.CheckPermission(r); err != nil {
		return nil, err
	}
	return s.changePolicy(ctx, c, r.QueueURL, func(policy, arn string) (string, error) {
		return api.AddStatement(policy, arn, r)
	})
}

// changePolicy replaces the Policy of a queue with the result of the function change. An empty string means no
// policy.
func (s *Server) changePolicy(ctx context.Context, c *request.Call, queueURL string, change func(policy, arn string) (string, error)) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, queueURL)
	if err != nil {
		return nil, err
	}
	if err := s.guard.MayChangePolicy(c.Auth(), &q.Queue); err != nil {
		return nil, err
	}
	_, err = s.catalog.Update(ctx, q.Name, func(now catalog.Queue) (catalog.Edit, error) {
		policy, err := change(now.Attributes[api.AttrPolicy], s.broker.ARN(now.Name))
		return catalog.Edit{Set: map[string]string{api.AttrPolicy: policy}, DependsOn: []string{api.AttrPolicy}}, err
	})
	return &api.Nothing{}, err
}
