package consumer

import (
	"context"
	"log/slog"

	"sqsgate/internal/retry"
)

// loadTopology describes the topic's partitions. The assignment gets them last, because that lets
// owners start and sends proceed.
func (s *session) loadTopology(ctx context.Context) error {
	partitions, err := s.client.describe(ctx)
	if err != nil {
		return err
	}
	s.watermarks.expect(partitions)
	s.window.expect(partitions)
	s.assignment.update(partitions)
	return nil
}

// refreshTopology requests a topology refresh without waiting for it.
func (s *session) refreshTopology() { s.refreshes.Wake() }

// updateTopology refreshes the queue's partitions when there may be others: a partition has
// ended, or a message was written to one that is not known.
func (s *session) updateTopology(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	waiters := s.refreshWaiters
	s.refreshWaiters = nil
	s.mu.Unlock()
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
	s.mu.Lock()
	s.refreshWaiters = append(s.refreshWaiters, result)
	s.mu.Unlock()
	s.refreshTopology()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
