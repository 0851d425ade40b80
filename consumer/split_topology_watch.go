package consumer

import (
	"context"
	"log/slog"

	"sqsgate/internal/retry"
)

// refreshTopology requests a topology refresh without waiting for it.
func (s *session) refreshTopology() { s.refreshes.Wake() }

// updateTopology refreshes the queue's partitions when there may be others: a partition has
// ended, or a message was written to one that is not known.
func (s *session) updateTopology(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	waiters := s.takeRefreshWaiters()
	err := s.loadTopology(ctx)
	if err == nil {
		s.startOwners(ctx)
	}
	for _, result := range waiters {
		result <- err
	}
	if err != nil && ctx.Err() == nil {
		s.log.Warn("failed to refresh the topic's partitions", slog.Any("error", err))
		if retry.Wait(ctx, refreshRetry, nil) {
			s.refreshTopology()
		}
	}
}

// refresh waits for a topology refresh that begins after the call. A refresh costs O(partitions), so
// concurrent calls, such as those of partitions being opened, share one.
func (s *session) refresh(ctx context.Context) error {
	result := make(chan error, 1)
	s.refreshMu.Lock()
	s.refreshWaiters = append(s.refreshWaiters, result)
	s.refreshMu.Unlock()
	s.refreshTopology()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *session) takeRefreshWaiters() []chan<- error {
	s.refreshMu.Lock()
	defer s.refreshMu.Unlock()
	list := s.refreshWaiters
	s.refreshWaiters = nil
	return list
}
