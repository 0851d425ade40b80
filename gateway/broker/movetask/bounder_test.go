package movetask_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// partition is a fake source with offsets. Its messages are those from first up to end.
type partition struct {
	quietMover
	mu           sync.Mutex
	first        int
	end          int
	delayedUntil time.Time
}

func (p *partition) EndOffsets(context.Context, string) (ends string, toMove int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	return strconv.Itoa(p.end), int64(p.end - p.first), nil
}

func (p *partition) MoveBelow(_ context.Context, _, _, ends string, maxMessages int) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	end, err := strconv.Atoi(ends)
	if err != nil || time.Now().Before(p.delayedUntil) {
		return 0, err
	}

	moved := min(maxMessages, end-p.first)
	p.first += moved
	return moved, nil
}

func (p *partition) CountBelow(_ context.Context, _, ends string) (consumer.Counts, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	end, err := strconv.Atoi(ends)
	if err != nil {
		return consumer.Counts{}, err
	}

	left := int64(end - p.first)
	if time.Now().Before(p.delayedUntil) {
		return consumer.Counts{Delayed: left}, nil
	}
	return consumer.Counts{Visible: left}, nil
}

func (p *partition) send(messages int) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.end += messages
}

func (p *partition) remaining() int {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.end - p.first
}

func TestTheNextOwnerMovesTheSameMessages(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		source := &partition{end: 60}
		r, stop := w.runner(source)
		w.start(r, "t", 10)
		pass(2550 * time.Millisecond)
		stop()

		source.send(40)
		w.runner(source)
		pass(time.Minute)

		if task := w.newest(); task.Status != catalog.TaskCompleted || task.ToMove != 60 || task.Moved != 60 {
			t.Errorf("the task ended as %+v, want 60 of 60 moved", task)
		}
		if left := source.remaining(); left != 40 {
			t.Errorf("%d messages are left, want the 40 that were sent after the start", left)
		}
	})
}

func TestATaskWaitsForDelayedMessages(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		source := &partition{end: 5, delayedUntil: time.Now().Add(time.Minute)}
		r, _ := w.runner(source)
		w.start(r, "t", 0)

		pass(59 * time.Second)
		if task := w.newest(); task.Status != catalog.TaskRunning || task.Moved != 0 {
			t.Errorf("during the delay, the task is %+v", task)
		}

		pass(3 * time.Second)
		if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved != 5 {
			t.Errorf("after the delay, the task is %+v, want 5 moved", task)
		}
	})
}

func TestATaskFailsAfter36Hours(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		started := time.Now().Add(30*time.Second - 36*time.Hour)
		_, err := w.catalog.StartTask(t.Context(), catalog.Task{ID: "t", Source: "dlq", Owner: "gone", Started: started.UnixMilli()})
		testcheck.Must(t, err)
		w.runner(&partition{end: 1, delayedUntil: time.Now().Add(time.Hour)})

		for _, want := range []catalog.TaskStatus{catalog.TaskRunning, catalog.TaskFailed} {
			pass(20 * time.Second)
			if task := w.newest(); task.Status != want {
				t.Errorf("the task is %+v, want %s", task, want)
			}
		}
	})
}
