package gateway

import (
	"cmp"
	"context"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/request"
)

// changeMessageVisibility serves ChangeMessageVisibility.
//
// Limits: 0-43200 s, and not beyond 12 hours after the receive. Errors:
// ReceiptHandleIsInvalid; InvalidParameterValue for a number out of range and
// for a message that no longer exists (AWS does not return MessageNotInflight here). Divergence, also in a batch:
// the prefix "uncounted:" before the receipt handle undoes the receive, and pauses the message for at most the timeout.
func (s *Server) changeMessageVisibility(ctx context.Context, c *request.Call, r *api.ChangeMessageVisibilityRequest) (*api.Nothing, error) {
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(checkHandle(r.ReceiptHandle), checkVisibility(r.Visibility)); err != nil {
		return nil, err
	}
	errs := s.broker.ChangeVisibility(ctx, q, []consumer.VisibilityChange{
		{Handle: r.ReceiptHandle, Timeout: time.Duration(r.Visibility.Value) * time.Second},
	})
	s.countExpiredHandles(q, errs)
	if errs[0] != nil {
		return nil, apierr.OfHandle(errs[0], r.ReceiptHandle, r.Visibility.Value)
	}
	c.Event.Messages = 1
	return &api.Nothing{}, nil
}

func checkVisibility(timeout api.Int) error {
	if !timeout.Set {
		return api.Missing("VisibilityTimeout")
	}
	return api.CheckVisibility(timeout.Value)
}
