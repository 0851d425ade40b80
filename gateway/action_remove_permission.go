package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
)

// removePermission serves RemovePermission, which removes the statement with the given label.
// Removing the last statement removes the Policy.
func (s *Server) removePermission(ctx context.Context, c *request.Call, r *api.RemovePermissionRequest) (*api.Nothing, error) {
	c.Event.Target = s.queueInURL(c, r.QueueURL)
	if r.Label == "" {
		return nil, api.Missing("Label")
	}
	return s.changePolicy(ctx, c, r.QueueURL, func(policy, _ string) (string, error) {
		return api.RemoveStatement(policy, r.Label)
	})
}
