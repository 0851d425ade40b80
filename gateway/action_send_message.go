package gateway

import (
	"context"

	"sqsgate/codec"
	"sqsgate/gateway/api"
)

// maxTrace bounds the X-Amzn-Trace-Id HTTP header, in bytes. Real ones have about 100.
const maxTrace = 1024

// traceHeader returns the X-Amzn-Trace-Id header of the request. An invalid one is ignored.
func (c *call) traceHeader() string {
	trace := c.request.Header.Get("X-Amzn-Trace-Id")
	if len(trace) > maxTrace || !codec.ValidBody([]byte(trace)) {
		return ""
	}
	return trace
}

// sendMessage serves SendMessage.
//
// Limits: 1 MiB or the queue's MaximumMessageSize, attributes included; 10
// attributes; delay 0-900 s, and only 0 on FIFO queues. Errors: MissingParameter,
// InvalidParameterValue, InvalidMessageContents, UnsupportedOperation (a changefeed),
// RequestThrottled (the message is not stored), ServiceUnavailable (it may be).
func (s *Server) sendMessage(ctx context.Context, c *call, r *api.SendMessageRequest) (*api.SendResult, error) {
	q, err := s.usedQueue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := api.CheckSend(&r.SendEntry, q.rules, false); err != nil {
		return nil, err
	}
	// A trace header that is an HTTP header is excluded from MD5OfMessageSystemAttributes.
	out := []outgoing{newOutgoing(q, &r.SendEntry, c.sender(), c.traceHeader())}
	s.send(ctx, c, q, out)
	if out[0].err != nil {
		return nil, out[0].err
	}
	c.event.messages = 1
	return &out[0].result, nil
}
