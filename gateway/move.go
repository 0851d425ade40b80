package gateway

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer"
)

// moveRoundTimeout bounds one round of a move task. Moves that have started continue after it.
const moveRoundTimeout = time.Minute

// MoveMessages moves up to most visible messages of a queue. It implements movetask.Mover.
func (s *Server) MoveMessages(ctx context.Context, source, destination string, most int) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, moveRoundTimeout)
	defer cancel()
	q, err := s.queues.get(ctx, source)
	if err != nil {
		return 0, err
	}
	target := consumer.TargetSources
	if destination != "" {
		target = consumer.TargetOf(destination)
	}
	moved, err := s.dispatchMove(ctx, q, target, most)
	if err != nil {
		err = fmt.Errorf("moving messages of %s: %w", source, err)
	}
	return moved, err
}

// VisibleMessages returns how many messages of a queue can be received. It implements movetask.Counter.
func (s *Server) VisibleMessages(ctx context.Context, name string) (int64, error) {
	q, err := s.queues.get(ctx, name)
	if err != nil {
		return 0, err
	}
	counts, err := s.dispatchCounts(ctx, q)
	return counts.Visible, err
}
