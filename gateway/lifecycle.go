package gateway

import (
	"context"
	"errors"

	"sqsgate/gateway/broker"
)

// RunMoveTasks runs message move tasks and replays until ctx ends. Other gateways then take them over.
func (s *Server) RunMoveTasks(ctx context.Context) error { return s.moveTasks.Run(ctx, s.mover) }

// Close flushes the writes in flight, and closes the open queues. It aborts what is still running when ctx ends.
func (s *Server) Close(ctx context.Context) error { return s.broker.Close(ctx) }

// PeerHandler serves an operation that another gateway forwarded. It is the handler of the peer port.
func (s *Server) PeerHandler(ctx context.Context, _ string, request []byte) ([]byte, error) {
	return s.broker.ServePeer(ctx, request)
}

// HandOffRequest encodes a request that asks another gateway to unload a queue that this gateway now owns.
func HandOffRequest(queue string, view int64) []byte { return broker.HandOffRequest(queue, view) }

// EndWaits prepares for shutdown: it ends the long polls forwarded to other gateways, and makes later
// ones return immediately. consumer.EndWaits does the same for local long polls.
func (s *Server) EndWaits() { s.broker.EndWaits() }

// Unserved returns the queues whose latest requests ended in ServiceUnavailable, one per line with
// the cause, or nil if there are none.
func (s *Server) Unserved() error { return errors.Join(s.broker.Outages.List(s.opts.Now())...) }

// Clear deletes all queues, topics and tasks, and resets their cooldowns, so that the names can be reused at once. It
// is only for a database without other gateways. The caller must apply the declarations next: as after New, requests
// for a declared queue or SNS topic fail with ServiceUnavailable until it exists.
func (s *Server) Clear(ctx context.Context) error {
	s.pending.ExpectAll()
	err := s.broker.Clear(ctx)
	if err != nil {
		s.pending.NoteFailure(err)
	}
	return err
}
