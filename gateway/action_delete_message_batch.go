package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
)

// deleteMessageBatch serves DeleteMessageBatch: 1-10 entries, each with the
// errors of DeleteMessage.
func (s *Server) deleteMessageBatch(ctx context.Context, c *request.Call, r *api.HandleBatchRequest) (*api.BatchResult, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := api.CheckHandleBatch(r.Entries, "DeleteMessageBatchRequestEntry"); err != nil {
		return nil, err
	}
	b := newBatch(len(r.Entries))
	handles := make([]string, 0, len(r.Entries))
	for i := range r.Entries {
		if b.admit(i, checkHandle(r.Entries[i].ReceiptHandle)) {
			handles = append(handles, r.Entries[i].ReceiptHandle)
		}
	}

	errs := s.broker.Delete(ctx, q, handles)
	c.Traffic.NoteDeleted(q, errs)
	s.countExpiredHandles(q, errs)
	return b.handleResult(c, r.Entries, errs)
}
