package gateway

import (
	"context"

	"sqsgate/gateway/api"
)

// sendMessageBatch serves SendMessageBatch.
//
// Limits: 1-10 entries, 1 MiB in total regardless of the queue's own limit. An invalid batch
// fails the request (api.CheckSendBatch); an invalid entry fails only that entry.
// Divergence: if every entry fails because the queue is unavailable, the request fails with
// ServiceUnavailable so that clients retry it. If the queue was deleted, the request fails
// with QueueDoesNotExist.
func (s *Server) sendMessageBatch(ctx context.Context, c *call, r *api.SendMessageBatchRequest) (*api.SendMessageBatchResult, error) {
	q, err := s.usedQueue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := api.CheckSendBatch(r.Entries, q.FIFO, q.rules.ContentBased); err != nil {
		return nil, err
	}
	out := make([]outgoing, len(r.Entries))
	for i := range r.Entries {
		e := &r.Entries[i]
		if err := api.CheckSend(e, q.rules, true); err != nil {
			out[i] = outgoing{entry: e, err: err}
			continue
		}
		out[i] = newOutgoing(q, e, c.sender(), "")
	}
	s.send(ctx, c, q, out)
	res := &api.SendMessageBatchResult{Successful: make([]api.SendResult, 0, len(out))}
	unavailable := 0
	for i := range out {
		if err := out[i].err; err != nil {
			if isQueueFailure(err) {
				unavailable++
			}
			res.Failed = append(res.Failed, batchError(out[i].entry.ID, err))
			continue
		}
		res.Successful = append(res.Successful, out[i].result)
	}
	if unavailable == len(out) {
		return nil, out[0].err
	}
	c.event.messages = len(res.Successful)
	return res, nil
}
