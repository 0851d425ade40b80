package movetask_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// heaps holds a fake queue for each source.
type heaps struct {
	quietMover
	of map[string]*heap
}

func (h heaps) EndOffsets(ctx context.Context, source string) (ends string, toMove int64, err error) {
	return h.of[source].EndOffsets(ctx, source)
}

func (h heaps) CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error) {
	return h.of[source].CountBelow(ctx, source, ends)
}

func (h heaps) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	return h.of[source].MoveBelow(ctx, source, destination, ends, maxMessages)
}

// taskCase is one of several tasks that are active together.
type taskCase struct {
	id             string
	messages, rate int
	owner          string        // another gateway; "" means the runner under test
	reportsFor     time.Duration // how long the other gateway reports progress

	wantStatus catalog.TaskStatus
	wantMoved  int
	wantStart  time.Duration // when the runner first moves messages
}

func (c taskCase) start(w *world, r *movetask.Runner, source string) catalog.Task {
	w.t.Helper()
	_, _, err := w.catalog.Create(w.t.Context(), catalog.CreateRequest{Name: source})
	testcheck.Must(w.t, err)

	start := r.Start
	if c.owner != "" {
		start = w.catalog.StartTask
	}
	task, err := start(w.t.Context(), catalog.Task{
		ID: c.id, Source: source, Destination: "to-" + c.id, Rate: c.rate, Owner: c.owner, Started: time.Now().UnixMilli(),
	})
	testcheck.Must(w.t, err)

	return task
}

func (c taskCase) check(t *testing.T, task catalog.Task, source *heap) {
	t.Helper()
	moved := c.messages - source.remaining()
	if task.Status != c.wantStatus || moved != c.wantMoved || task.Moved != int64(c.wantMoved) {
		t.Errorf("%s is %s with %d moved and %d reported, want %s with %d", c.id, task.Status, moved, task.Moved, c.wantStatus, c.wantMoved)
	}
	if moved == 0 {
		return
	}

	first := source.recorded()[0]
	if first.destination != "to-"+c.id || first.at.Truncate(time.Second) != c.wantStart {
		t.Errorf("%s began with %+v, want a move to its own destination at %v", c.id, first, c.wantStart)
	}
}

// The runner polls at each full second, and the other gateways report in between. A task is taken over ten seconds after
// the poll that finds its last report.
func TestRunnerTreatsEachTaskSeparately(t *testing.T) {
	t.Parallel()
	cases := []taskCase{
		{id: "foreign", messages: 9, owner: "x", reportsFor: time.Hour, wantStatus: catalog.TaskRunning},
		{id: "cancelled", messages: 100, rate: 1, wantStatus: catalog.TaskCancelled, wantMoved: 21},
		{
			id: "orphaned-early", messages: 7, owner: "y", reportsFor: time.Second,
			wantStatus: catalog.TaskCompleted, wantMoved: 7, wantStart: 11 * time.Second,
		},
		{id: "short", messages: 250, wantStatus: catalog.TaskCompleted, wantMoved: 250},
		{
			id: "orphaned-late", messages: 6, rate: 2, owner: "x", reportsFor: 5 * time.Second,
			wantStatus: catalog.TaskCompleted, wantMoved: 6, wantStart: 15 * time.Second,
		},
	}
	testcheck.InBothOrders(t, cases, func(t *testing.T, cases []taskCase) {
		inBubble(t, func(t *testing.T, pass func(time.Duration)) {
			w := newWorld(t)
			sources := map[string]*heap{}
			for i, c := range cases {
				sources[fmt.Sprint("dlq", i)] = &heap{left: c.messages} // The catalog sorts tasks by source.
			}

			r, _ := w.runner(heaps{of: sources})
			tasks := map[string]catalog.Task{}
			for i, c := range cases {
				tasks[c.id] = c.start(w, r, fmt.Sprint("dlq", i))
			}

			pass(500 * time.Millisecond)
			for range 20 {
				for _, c := range cases {
					if time.Since(epoch()) < c.reportsFor {
						_, err := w.catalog.ReportTask(t.Context(), tasks[c.id], catalog.Progress{Status: catalog.TaskRunning, Owner: c.owner})
						testcheck.Must(t, err)
					}
				}
				pass(time.Second)
			}

			_, err := r.Cancel(t.Context(), tasks["cancelled"].Source, "cancelled")
			testcheck.Must(t, err)
			pass(10 * time.Millisecond)

			for _, c := range cases {
				source := tasks[c.id].Source
				c.check(t, w.catalog.Tasks(source)[0], sources[source])
			}
		})
	})
}
