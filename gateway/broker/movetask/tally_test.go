package movetask_test

import (
	"context"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// lossy is a heap whose first rounds lose their responses.
type lossy struct {
	heap
	lost int
}

func (l *lossy) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	moved, err := l.heap.MoveBelow(ctx, source, destination, ends, maxMessages)
	if len(l.recorded()) <= l.lost {
		return 0, consumer.ErrInDoubt
	}
	return moved, err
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
				source := &lossy{left: tc.visible, lost: tc.lost}
				r, stop := w.runner(source)
				_, err := r.Start(t.Context(), catalog.Task{ID: "t", Source: "dlq", Destination: "q", Rate: 100, ToMove: 300, Cursor: "ends"})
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

// A task that is cancelled before its next owner runs a batch never gets end offsets.
func TestUnconfirmedMovesAreCountedWithoutEndOffsets(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		_, err := w.catalog.StartTask(t.Context(), catalog.Task{ID: "t", Source: "dlq", Owner: "gone", ToMove: 300, Started: time.Now().UnixMilli()})
		testcheck.Must(t, err)
		r, _ := w.runner(&heap{left: 280})
		_, err = r.Cancel(t.Context(), "dlq", "t")
		testcheck.Must(t, err)

		pass(time.Minute)
		if task := w.newest(); task.Status != catalog.TaskCancelled || task.Cursor != "" || task.Moved != 20 {
			t.Errorf("the task ended as %+v, want 20 moved", task)
		}
	})
}
