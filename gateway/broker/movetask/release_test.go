package movetask_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// stray is a heap whose first message is rejected, and then stays hidden until it is released.
type stray struct {
	heap
	hidden atomic.Bool
}

func (s *stray) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	if !s.hidden.Swap(true) {
		return 0, consumer.ErrQueueGone
	}
	return s.heap.MoveBelow(ctx, source, destination, ends, maxMessages)
}

func (s *stray) CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error) {
	left, err := s.heap.CountBelow(ctx, source, ends)
	if s.hidden.Load() {
		left.Delayed++
	}
	return left, err
}

func (s *stray) ReleaseRejected(context.Context, string) error {
	s.hidden.Store(false)
	return nil
}

func TestATaskReleasesRejectedMessages(t *testing.T) {
	for event, want := range map[string]catalog.TaskStatus{
		"none":     catalog.TaskFailed,
		"cancel":   catalog.TaskCancelled,
		"takeover": catalog.TaskFailed,
	} {
		t.Run(event, func(t *testing.T) {
			inBubble(t, func(t *testing.T, pass func(time.Duration)) {
				w := newWorld(t)
				source := &stray{left: 5}
				r, stop := w.runner(source)
				_, err := r.Start(t.Context(), catalog.Task{ID: "task", Source: "dlq", Rate: 1, ToMove: 6})
				testcheck.Must(t, err)
				pass(2 * time.Second)
				if !source.hidden.Load() {
					t.Fatal("the message is visible while the task runs")
				}

				switch event {
				case "cancel":
					_, err = r.Cancel(t.Context(), "dlq", "task")
					testcheck.Must(t, err)
				case "takeover":
					stop()
					w.runner(source)
				}
				pass(25 * time.Second)

				if got := w.newest().Status; got != want {
					t.Errorf("the task is %s, want %s", got, want)
				}
				if source.hidden.Load() {
					t.Error("the message is still hidden")
				}
			})
		})
	}
}
