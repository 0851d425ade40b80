package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/request"
)

// deleteMessage serves DeleteMessage.
//
// Errors: ReceiptHandleIsInvalid for a handle that this server did not issue; InvalidParameterValue on a FIFO queue if
// the visibility timeout has expired. On a standard queue, a handle that was once valid never causes an error.
func (s *Server) deleteMessage(ctx context.Context, c *request.Call, r *api.DeleteMessageRequest) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := checkHandle(r.ReceiptHandle); err != nil {
		return nil, err
	}
	errs := s.broker.Delete(ctx, q, []string{r.ReceiptHandle})
	c.Traffic.NoteDeleted(q, errs)
	s.countExpiredHandles(q, errs)
	if errs[0] != nil {
		return nil, apierr.OfHandle(errs[0], r.ReceiptHandle, 0)
	}
	c.Event.Messages = 1
	return &api.Nothing{}, nil
}
