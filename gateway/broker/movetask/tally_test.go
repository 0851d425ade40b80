package movetask_test

import (
	"context"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// lossy is a heap that can be counted, and whose first rounds lose their responses.
type lossy struct {
	heap
	lost int
}

func (l *lossy) MoveMessages(ctx context.Context, source, destination string, maxMessages int) (int, error) {
	moved, err := l.heap.MoveMessages(ctx, source, destination, maxMessages)
	if len(l.recorded()) <= l.lost {
		return 0, consumer.ErrInDoubt
	}
	return moved, err
}

func (l *lossy) VisibleMessages(context.Context, string) (int64, error) {
	return int64(l.remaining()), nil
}

func TestUnconfirmedMovesAreCounted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		visible, lost int
		takeOver      bool
		want          int64
	}{
		"two responses are lost":                     {visible: 300, lost: 2, want: 300},
		"the owner stops between two reports":        {visible: 300, takeOver: true, want: 300},
		"others received 50":                         {visible: 250, want: 250},
		"others received 50, one round of 10 failed": {visible: 250, lost: 1, want: 250},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, pass func(time.Duration)) {
				w := newWorld(t)
				source := &lossy{heap: heap{left: tc.visible}, lost: tc.lost}
				r, stop := w.runner(source)
				_, err := r.Start(t.Context(), catalog.Task{ID: "t", Source: "dlq", Destination: "q", Rate: 100, ToMove: 300})
				testcheck.Must(t, err)
				if tc.takeOver {
					pass(1550 * time.Millisecond)
					stop()
					w.runner(source)
				}
				pass(time.Minute)
				if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved != tc.want {
					t.Errorf("the task ended as %+v, want %d moved", task, tc.want)
				}
			})
		})
	}
}
