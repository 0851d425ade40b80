package gateway

import (
	"context"
	"errors"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// cancelMessageMoveTask serves CancelMessageMoveTask. A RUNNING task is CANCELLING until the moves
// in progress have finished, and then CANCELLED.
//
// Errors: InvalidParameterValue for a malformed handle or a task that is not RUNNING;
// ResourceNotFoundException for an unknown queue or task.
func (s *Server) cancelMessageMoveTask(ctx context.Context, c *request.Call, r *api.CancelMoveTaskRequest) (*api.CancelMoveTaskResult, error) {
	handle, err := api.ParseTaskHandle(r.TaskHandle)
	if err != nil {
		return nil, err
	}
	source, err := s.taskQueue(ctx, c, handle.SourceARN, api.ErrTaskSourceGone)
	if err != nil {
		return nil, err
	}
	c.Event.Queue = source.Name
	task, err := s.moveTasks.Cancel(ctx, source.Name, handle.TaskID)
	if errors.Is(err, catalog.ErrNotFound) {
		if slices.ContainsFunc(s.catalog.Tasks(source.Name), func(t catalog.Task) bool { return t.ID == handle.TaskID }) {
			return nil, api.ErrTaskOver
		}
		return nil, api.ErrTaskGone
	}
	if err != nil {
		return nil, err
	}
	return &api.CancelMoveTaskResult{Moved: task.Moved}, nil
}
