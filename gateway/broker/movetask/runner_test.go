package movetask_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// quietMover has no warnings and hides no messages. The fakes that embed it add the other methods that their tests reach.
type quietMover struct{ movetask.Mover }

func (quietMover) TaskWarnings(context.Context, catalog.Task) []string { return nil }

func (quietMover) ReleaseRejected(context.Context, string) error { return nil }

// heap is a fake queue that only counts its messages.
type heap struct {
	quietMover
	mu       sync.Mutex
	left     int
	failures int   // number of calls that fail before one succeeds
	err      error // returned by every call
	calls    []call
}

type call struct {
	at                  time.Duration
	source, destination string
	moved               int
}

func (h *heap) EndOffsets(context.Context, string) (ends string, toMove int64, err error) {
	return "ends", int64(h.remaining()), nil
}

func (h *heap) CountBelow(context.Context, string, string) (consumer.Counts, error) {
	return consumer.Counts{Visible: int64(h.remaining())}, nil
}

func (h *heap) VisibleMessages(context.Context, string) (int64, error) {
	return int64(h.remaining()), nil
}

func (h *heap) MoveBelow(_ context.Context, source, destination, _ string, maxMessages int) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.err != nil {
		return 0, h.err
	}
	if h.failures > 0 {
		h.failures--
		return 0, errors.New("out of order")
	}
	moved := min(maxMessages, h.left)
	h.left -= moved
	h.calls = append(h.calls, call{time.Since(epoch()), source, destination, moved})
	return moved, nil
}

// remaining and recorded are safe to call while a runner is running.
func (h *heap) remaining() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.left
}

func (h *heap) recorded() []call {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.calls)
}

// epoch is the start time of a synctest bubble.
func epoch() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) }

// world is a catalog with a queue dlq, over an in-memory topic server.
type world struct {
	t       *testing.T
	catalog *catalog.Catalog
}

func newWorld(t *testing.T) *world {
	t.Helper()
	conn := testserver.Start(t, topicd.Options{}).Conn
	queues, err := catalog.New(catalog.Options{Topics: conn.Topics(), Scheme: conn.Scheme()})
	testcheck.Must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- queues.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	_, _, err = queues.Create(t.Context(), catalog.CreateRequest{Name: "dlq"})
	testcheck.Must(t, err)
	return &world{t, queues}
}

// runner starts a Runner; stop is also called by the cleanup.
func (w *world) runner(m movetask.Mover) (r *movetask.Runner, stop func()) {
	w.t.Helper()
	log := slog.New(slog.NewTextHandler(w.t.Output(), nil))
	r, err := movetask.New(movetask.Options{Catalog: w.catalog, Logger: log})
	testcheck.Must(w.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx, m) }()
	stop = sync.OnceFunc(func() {
		cancel()
		testcheck.Must(w.t, <-done)
	})
	w.t.Cleanup(stop)
	return r, stop
}

func (w *world) start(r *movetask.Runner, id string, rate int) catalog.Task {
	w.t.Helper()
	task, err := r.Start(w.t.Context(), catalog.Task{ID: id, Source: "dlq", Destination: "q", Rate: rate, ToMove: 7})
	testcheck.Must(w.t, err)
	return task
}

// newest is the newest task of dlq.
func (w *world) newest() catalog.Task {
	w.t.Helper()
	tasks := w.catalog.Tasks("dlq")
	if len(tasks) == 0 {
		w.t.Fatal("there is no task")
	}
	return tasks[0]
}

// inBubble runs a test in virtual time. pass advances the time and waits for work in
// progress to settle.
func inBubble(t *testing.T, f func(t *testing.T, pass func(time.Duration))) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f(t, func(d time.Duration) {
			t.Helper()
			timer := time.NewTimer(d)
			<-timer.C
			synctest.Wait()
		})
	})
}

func TestRunnerCompletes(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages := &heap{left: 2500}
		r, _ := w.runner(messages)
		if task := w.start(r, "t", 0); task.Status != catalog.TaskRunning || task.Started == 0 || task.ToMove != 7 {
			t.Errorf("started %+v", task)
		}
		pass(time.Second)
		if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved != 2500 {
			t.Errorf("ended %+v", task)
		}
		if first := messages.recorded()[0]; len(messages.recorded()) != 4 || first.moved != 1000 || first.source != "dlq" || first.destination != "q" {
			t.Errorf("moved in %+v", messages.recorded())
		}
	})
}

func TestRunnerRetriesWithASmallBatch(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages := &heap{left: 1100, failures: 1}
		r, _ := w.runner(messages)
		w.start(r, "t", 0)
		pass(time.Second)
		if calls := messages.recorded(); len(calls) < 2 || calls[0].moved != 100 || calls[1].moved != 1000 {
			t.Errorf("moved in %+v, want 100 messages after the failure, and then 1000", calls)
		}
	})
}

func TestRunnerKeepsTheRate(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages := &heap{left: 60}
		r, _ := w.runner(messages)
		w.start(r, "t", 20)
		pass(1550 * time.Millisecond)
		running := w.newest()
		if done := 60 - messages.remaining(); done < 30 || done > 34 {
			t.Errorf("%d messages in 1.55 s at 20 a second", done)
		}
		if running.Status != catalog.TaskRunning || running.Moved < 15 || running.Moved > 34 {
			t.Errorf("reported after 1.55 s: %+v", running)
		}
		if _, err := r.Start(t.Context(), catalog.Task{ID: "u", Source: "dlq"}); !errors.Is(err, catalog.ErrTaskActive) {
			t.Errorf("a second task: %v", err)
		}
		pass(2 * time.Second)
		if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved != 60 {
			t.Errorf("ended %+v", task)
		}
		w.start(r, "u", 0) // another task may start now
	})
}

func TestRunnerCancels(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages := &heap{left: 100}
		r, _ := w.runner(messages)
		w.start(r, "t", 1)
		pass(2500 * time.Millisecond)
		cancelled, err := r.Cancel(t.Context(), "dlq", "t")
		if err != nil || cancelled.Status != catalog.TaskCancelling || cancelled.Moved < 2 {
			t.Errorf("cancelling: %+v, %v", cancelled, err)
		}
		pass(10 * time.Millisecond) // does not wait for the backoff to end
		if task := w.newest(); task.Status != catalog.TaskCancelled || task.Moved != 3 || messages.remaining() != 97 {
			t.Errorf("cancelled %+v with %d left", task, messages.remaining())
		}
		for _, id := range []string{"t", "unknown"} {
			if _, err := r.Cancel(t.Context(), "dlq", id); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("cancelling %s afterwards: %v", id, err)
			}
		}
	})
}

func TestRunnerFails(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		r, _ := w.runner(&heap{err: fmt.Errorf("moving: %w", consumer.ErrQueueGone)})
		w.start(r, "t", 0)
		pass(time.Second)
		if task := w.newest(); task.Status != catalog.TaskFailed || task.Reason != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("ended %+v", task)
		}
	})
}

func TestRunnerRetries(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		r, _ := w.runner(&heap{left: 5, failures: 4})
		w.start(r, "t", 0)
		pass(time.Second)
		if task := w.newest(); task.Status != catalog.TaskRunning {
			t.Errorf("while it fails: %+v", task)
		}
		pass(time.Minute)
		if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved != 5 {
			t.Errorf("ended %+v", task)
		}
	})
}

// Another gateway takes a task over after its owner stops, and never while the owner is running.
func TestRunnerTakesOver(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages, others := &heap{left: 60}, &heap{}
		r, stop := w.runner(messages)
		w.start(r, "t", 1)
		_, stopOther := w.runner(others)
		pass(30 * time.Second)
		if len(others.recorded()) > 0 {
			t.Errorf("two move messages: %+v", others.recorded())
		}
		stopOther()
		stop()
		left := messages.remaining()
		w.runner(messages)
		pass(5 * time.Second)
		if messages.remaining() != left {
			t.Error("taken over while its owner may live")
		}
		pass(10 * time.Second)
		if messages.remaining() == left {
			t.Error("nobody takes the task over")
		}
		pass(time.Minute)
		if task := w.newest(); task.Status != catalog.TaskCompleted || task.Moved < 58 || task.Moved > 60 {
			t.Errorf("ended %+v", task)
		}
	})
}

// The task of a queue that is deleted ends with it.
func TestRunnerOfDeletedQueue(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, pass func(time.Duration)) {
		w := newWorld(t)
		messages := &heap{left: 100}
		r, _ := w.runner(messages)
		w.start(r, "t", 1)
		pass(time.Second)
		_, err := w.catalog.Delete(t.Context(), "dlq")
		testcheck.Must(t, err)
		pass(2 * time.Second)
		left := messages.remaining()
		pass(10 * time.Second)
		if messages.remaining() != left || len(w.catalog.ActiveTasks()) != 0 {
			t.Errorf("%d messages left, then %d; active %+v", left, messages.remaining(), w.catalog.ActiveTasks())
		}
	})
}
