package gateway

import (
	"context"
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/sigv4"
)

// startMessageMoveTask serves StartMessageMoveTask, which moves the messages of a dead-letter
// queue to another queue, or each back to its source queue.
//
// Limits: a rate of 1-500 messages per second, if set; one active task per source and 100 in
// total. Errors: ResourceNotFoundException (404) for either queue; InvalidParameterValue if the
// source is not a dead-letter queue or already has an active task. The caller needs the
// permissions for the task's work; see mayMove.
func (s *Server) startMessageMoveTask(ctx context.Context, c *call, r *api.StartMoveTaskRequest) (*api.StartMoveTaskResult, error) {
	if err := api.CheckStartMoveTask(r); err != nil {
		return nil, err
	}
	source, err := s.taskQueue(ctx, c, r.SourceARN, api.ErrTaskSourceGone)
	if err != nil {
		return nil, err
	}
	c.event.queue = source.Name
	if len(s.opts.Catalog.Select("", 1, s.broker.RedrivesTo(source.Name))) == 0 {
		return nil, api.ErrTaskSourceNoDLQ
	}
	task := catalog.Task{ID: newRequestID(), Source: source.Name, Rate: int(r.Rate.Value)}
	if r.DestinationARN != "" {
		destination, err := s.taskQueue(ctx, c, r.DestinationARN, api.ErrTaskDestinationGone)
		switch {
		case err != nil:
			return nil, err
		case destination.Name == source.Name:
			return nil, api.ErrTaskToItself
		case destination.FIFO != source.FIFO:
			return nil, api.ErrTaskQueueType
		}
		task.Destination = destination.Name
	}
	if err := s.mayMove(c.caller, source.Name, task.Destination); err != nil {
		return nil, err
	}
	if err := s.rejectChangefeedTarget(source.Name, task.Destination); err != nil {
		return nil, err
	}
	counts, err := s.broker.Counts(ctx, source)
	if err != nil {
		return nil, err
	}
	task.ToMove = counts.Visible
	switch task, err = s.opts.MoveTasks.Start(ctx, task); {
	case errors.Is(err, catalog.ErrTaskActive):
		return nil, api.ErrTaskActive
	case errors.Is(err, catalog.ErrTooManyTasks):
		return nil, api.Errorf(api.RequestThrottled, "Too many message move tasks are active. Try again later.")
	case errors.Is(err, catalog.ErrNotFound):
		return nil, api.ErrTaskSourceGone
	case err != nil:
		return nil, err
	}
	return &api.StartMoveTaskResult{TaskHandle: s.taskHandle(&task)}, nil
}

// mayMove checks that the caller may receive from and delete in the source, and send to the
// destination. Without a destination, the caller must be allowed to send to every queue that
// uses the source as its dead-letter queue.
func (s *Server) mayMove(caller *sigv4.Identity, source, destination string) error {
	if caller == nil || caller.Unlimited() {
		return nil
	}
	if !mayDo(caller, "ReceiveMessage", source) || !mayDo(caller, "DeleteMessage", source) {
		return denied(s.broker.ARN(source))
	}
	if destination != "" {
		if !mayDo(caller, "SendMessage", destination) {
			return denied(s.broker.ARN(destination))
		}
		return nil
	}
	redrivesHere := s.broker.RedrivesTo(source)
	forbidden := func(q catalog.Queue) bool { return redrivesHere(q) && !mayDo(caller, "SendMessage", q.Name) }
	if names := s.opts.Catalog.Select("", 1, forbidden); len(names) > 0 {
		return denied(s.broker.ARN(names[0]))
	}
	return nil
}

// taskQueue returns the queue that an ARN names. It returns gone if there is no such queue.
func (s *Server) taskQueue(ctx context.Context, c *call, arn string, gone error) (*broker.Queue, error) {
	name := s.broker.NameOfARN(arn)
	if name == "" {
		return nil, gone
	}
	if err := s.mayUse(c, name); err != nil {
		return nil, err
	}
	q, err := s.broker.Lookup(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) {
		return nil, gone
	}
	// The region or account is the reason only if a queue has the name. Otherwise the text is AWS's.
	if reason := s.opts.foreignARN(c, arn); err == nil && reason != "" {
		e := toAPIError(gone)
		return nil, api.Errorf(e.Kind, "%s %s", e.Message, reason)
	}
	return q, err
}

func (s *Server) taskHandle(t *catalog.Task) string {
	return api.TaskHandle{TaskID: t.ID, SourceARN: s.broker.ARN(t.Source)}.String()
}

// rejectChangefeedTarget fails if a move task would have to write to a changefeed. Without a
// destination, messages return to the queues that use source as their dead-letter queue.
func (s *Server) rejectChangefeedTarget(source, destination string) error {
	if destination != "" {
		if q, _ := s.opts.Catalog.Look(destination); q.Changefeed {
			return api.Errorf(api.InvalidParameterValue, "The destination queue %s is a changefeed, which only its table can write to.", destination)
		}
		return nil
	}
	redrivesHere := s.broker.RedrivesTo(source)
	feeds := s.opts.Catalog.Select("", 1, func(q catalog.Queue) bool { return q.Changefeed && redrivesHere(q) })
	if len(feeds) > 0 {
		return api.Errorf(api.InvalidParameterValue,
			"Messages cannot return to %s, because it is a changefeed, which only its table can write to. Specify a DestinationArn.", feeds[0])
	}
	return nil
}
