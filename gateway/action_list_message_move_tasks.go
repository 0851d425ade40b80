package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// listMessageMoveTasks serves ListMessageMoveTasks. It returns up to MaxResults (1-10, default 1)
// tasks of a queue, newest first. Only a RUNNING task includes its handle.
// Errors: ResourceNotFoundException.
func (s *Server) listMessageMoveTasks(ctx context.Context, c *request.Call, r *api.ListMoveTasksRequest) (*api.ListMoveTasksResult, error) {
	maxResults, err := api.CheckListMoveTasks(r)
	if err != nil {
		return nil, err
	}
	source, err := s.taskQueue(ctx, c, r.SourceARN, api.ErrTaskSourceGone)
	if err != nil {
		return nil, err
	}
	c.Event.Queue = source.Name
	res := &api.ListMoveTasksResult{}
	tasks := s.catalog.MoveTasks(source.Name)
	for _, t := range tasks[:min(maxResults, len(tasks))] {
		shown := api.MoveTask{
			Status: string(t.Status), SourceARN: s.broker.ARN(t.Source), Rate: int64(t.Rate),
			Moved: t.Moved, ToMove: t.ToMove, Started: t.Started,
		}
		if t.Destination != "" {
			shown.DestinationARN = s.broker.ARN(t.Destination)
		}
		if t.Status == catalog.TaskFailed {
			shown.FailureReason = t.Reason
		}
		if t.Status == catalog.TaskRunning {
			shown.TaskHandle = s.taskHandle(&t)
		}
		res.Tasks = append(res.Tasks, shown)
	}
	return res, nil
}
