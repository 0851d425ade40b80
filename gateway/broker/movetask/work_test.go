package movetask_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// slowMover takes a while to move one message in each round.
type slowMover struct {
	heap
	takes  time.Duration
	rounds atomic.Int64
}

func (m *slowMover) MoveBelow(ctx context.Context, _, _, _ string, _ int) (int, error) {
	m.rounds.Add(1)
	select {
	case <-time.After(m.takes):
		return 1, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func TestLongRoundKeepsTheLease(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		r, _ := w.runner(&slowMover{takes: 25 * time.Second})
		other := new(slowMover)
		w.runner(other)
		started := w.start(r, "t", 0)
		pass(time.Minute)
		if task := w.newest(); task.Owner != started.Owner || task.Moved != 2 || other.rounds.Load() != 0 {
			t.Errorf("the task is %+v, and another gateway ran %d rounds", task, other.rounds.Load())
		}
	})
}

func TestCancelDuringARound(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		takes time.Duration
		moved int64
	}{
		"a short round ends by itself": {2 * time.Second, 1},
		"a long round is interrupted":  {time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBubble(t, func(t *testing.T, pass func(time.Duration)) {
				w := newWorld(t)
				r, _ := w.runner(&slowMover{takes: tt.takes})
				other, _ := w.runner(new(heap))
				w.start(r, "t", 0)
				pass(500 * time.Millisecond)
				_, err := other.Cancel(t.Context(), "dlq", "t")
				testcheck.Must(t, err)
				pass(3 * time.Second)
				if task := w.newest(); task.Status != catalog.TaskCancelled || task.Moved != tt.moved || task.Reason != "" {
					t.Errorf("the task is %+v", task)
				}
			})
		})
	}
}

func TestFailingRoundIsReported(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		r, _ := w.runner(&heap{left: 100, failures: 5})
		w.start(r, "t", 1)
		pass(2 * time.Second)
		if task := w.newest(); task.Status != catalog.TaskRunning || !strings.Contains(task.Reason, "out of order") {
			t.Errorf("while it fails: %+v", task)
		}
		pass(5 * time.Second)
		if task := w.newest(); task.Status != catalog.TaskRunning || task.Reason != "" {
			t.Errorf("after it has recovered: %+v", task)
		}
	})
}

func TestRunnerStopsOnceItsTaskIsTakenOver(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		source := &heap{left: 100}
		r, _ := w.runner(source)
		w.start(r, "t", 1)
		pass(2500 * time.Millisecond)

		task := w.newest()
		_, err := w.catalog.ReportTask(t.Context(), task, catalog.Progress{Status: catalog.TaskRunning, Owner: "other", Was: task.Owner})
		testcheck.Must(t, err)
		left := source.remaining()
		pass(5 * time.Second)
		if moved := left - source.remaining(); moved != 0 {
			t.Errorf("the former owner has moved %d more messages", moved)
		}
	})
}
