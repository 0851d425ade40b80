package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

const (
	// maxTasks is how many tasks are kept per queue, including the active one. It is the most
	// that ListMessageMoveTasks can return.
	maxTasks = 10
	// maxActiveTasks bounds the active tasks of all queues.
	maxActiveTasks = 100
)

var (
	// ErrTaskActive means that the queue has an active move task already.
	ErrTaskActive = errors.New("a move task is active")
	// ErrTooManyTasks means that the limit of active move tasks is reached.
	ErrTooManyTasks = errors.New("too many move tasks are active")
)

// TaskStatus is the state of a move task, as SQS names it.
type TaskStatus string

// The states of a task. The first two are active, the others final.
const (
	TaskRunning    TaskStatus = "RUNNING"
	TaskCancelling TaskStatus = "CANCELLING"
	TaskCompleted  TaskStatus = "COMPLETED"
	TaskCancelled  TaskStatus = "CANCELLED"
	TaskFailed     TaskStatus = "FAILED"
)

// Active reports whether the task still moves messages.
func (s TaskStatus) Active() bool { return s == TaskRunning || s == TaskCancelling }

func (s TaskStatus) known() bool {
	switch s {
	case TaskRunning, TaskCancelling, TaskCompleted, TaskCancelled, TaskFailed:
		return true
	}
	return false
}

// Task moves the messages of a dead-letter queue, its source, to another queue or back to their
// original queues.
type Task struct {
	ID string `json:"id"`
	// Source and Incarnation identify the queue whose messages are moved.
	Source      string `json:"source"`
	Incarnation uint64 `json:"incarnation,string"`
	// Destination is a queue name; "" means each message's original queue.
	Destination string `json:"destination,omitempty"`
	// Confined restricts the destinations to queues that still have Source as their dead-letter queue.
	Confined bool `json:"confined,omitempty"`
	// Rate is in messages per second; 0 means unlimited.
	Rate    int        `json:"rate,omitempty"`
	Started int64      `json:"started"` // epoch milliseconds
	Status  TaskStatus `json:"status"`
	Moved   int64      `json:"moved,omitempty"`
	ToMove  int64      `json:"to_move,omitempty"` // messages counted at the task's start; never below Moved
	Reason  string     `json:"reason,omitempty"`  // why the task failed, or why its last round did
	// Owner is the gateway that moves the messages. Version is the offset of the task's last
	// record; it keeps growing while the owner is alive.
	Owner   string `json:"owner,omitempty"`
	Version int64  `json:"version"`
	// Replay is set if the task sends deleted messages again instead of moving any. It selects them
	// with the query parameters of the admin API.
	Replay string `json:"replay,omitempty"`
	// Cursor is the token of a replay's next page. In an active move task, it holds the source's end offsets,
	// at which the task ends.
	Cursor string `json:"cursor,omitempty"`
	// Plan encodes the messages that an active replay counted before it began to send. The replay sends only those, and
	// ToMove is their number.
	Plan string `json:"plan,omitempty"`
}

// Progress is a report from the gateway that runs a task.
type Progress struct {
	Status TaskStatus
	Moved  int64
	Reason string
	Cursor string
	// Plan and ToMove are set once, by a replay (a task that resends deleted messages) that counts its messages only
	// after it has started. A move task sets ToMove with its Cursor.
	Plan   string
	ToMove int64
	Owner  string
	// Was is the previous owner if Owner is taking over the task, and "" otherwise.
	Was string
}

type taskRecord struct {
	ID          string     `json:"id"`
	Destination string     `json:"destination,omitempty"`
	Confined    bool       `json:"confined,omitempty"`
	Rate        int        `json:"rate,omitempty"`
	Started     int64      `json:"started,omitempty"`
	ToMove      int64      `json:"to_move,omitempty"`
	Status      TaskStatus `json:"status,omitempty"`
	Moved       int64      `json:"moved,omitempty"`
	Reason      string     `json:"reason,omitempty"`
	Owner       string     `json:"owner,omitempty"`
	Was         string     `json:"was,omitempty"`
	Replay      string     `json:"replay,omitempty"`
	Cursor      string     `json:"cursor,omitempty"`
	Plan        string     `json:"plan,omitempty"`
}

// task applies a task, progress or cancel record to the queue e.
func (s *state) task(offset int64, r *record, e entry) outcome {
	tasks := s.tasks[r.Name]
	if r.Op == opTask {
		switch {
		case len(tasks) > 0 && tasks[0].Status.Active():
			return outcome{verdict: exists, task: tasks[0]}
		case s.activeTasks() >= maxActiveTasks:
			return outcome{verdict: busy}
		}

		t := Task{
			ID: r.Task.ID, Source: r.Name, Incarnation: e.Incarnation, Destination: r.Task.Destination, Rate: r.Task.Rate,
			Started: r.Task.Started, Status: TaskRunning, ToMove: r.Task.ToMove, Owner: r.Task.Owner, Version: offset,
			Confined: r.Task.Confined, Replay: r.Task.Replay, Plan: r.Task.Plan, Cursor: r.Task.Cursor,
		}
		s.tasks[r.Name] = append([]Task{t}, tasks[:min(len(tasks), maxTasks-1)]...)
		return outcome{verdict: applied, task: t}
	}

	at := slices.IndexFunc(tasks, func(t Task) bool { return t.ID == r.Task.ID })
	if at < 0 || !tasks[at].Status.Active() {
		return outcome{verdict: absent}
	}

	t := tasks[at]
	if r.Op == opCancel {
		if t.Status != TaskRunning {
			return outcome{verdict: absent}
		}
		t.Status = TaskCancelling
	} else {
		// Accept a report only from the gateway that runs the task, or from one that is taking over from that gateway.
		if from := r.Task.Was; t.Owner != r.Task.Owner && (from == "" || t.Owner != from) {
			return outcome{verdict: outdated}
		}

		t.Owner = r.Task.Owner
		t.Moved = max(t.Moved, r.Task.Moved)
		t.Reason = r.Task.Reason
		if r.Task.Cursor != "" { // A takeover reports no cursor, and continues from the last report.
			t.Cursor = r.Task.Cursor
		}
		if r.Task.Plan != "" {
			t.Plan = r.Task.Plan
			t.ToMove = r.Task.ToMove
		}
		if t.Replay == "" { // A task also moves the messages that were in flight at its start, and have become visible.
			t.ToMove = max(cmp.Or(r.Task.ToMove, t.ToMove), t.Moved)
		}
		// A progress report that races with a cancellation does not undo it.
		if r.Task.Status != TaskRunning {
			t.Status = r.Task.Status
		}
	}

	if !t.Status.Active() {
		t.Plan = ""
	}
	if !t.Status.Active() && t.Replay == "" {
		t.Cursor = ""
	}
	t.Version = offset

	tasks = slices.Clone(tasks) // callers may hold the old list
	tasks[at] = t
	s.tasks[r.Name] = tasks
	return outcome{verdict: applied, task: t}
}

func (s *state) activeTasks() (n int) {
	for _, tasks := range s.tasks {
		if tasks[0].Status.Active() {
			n++
		}
	}
	return n
}

// restoreTasks loads the tasks of a snapshot, skipping those whose queue does not exist.
func (s *state) restoreTasks(tasks []Task) {
	s.tasks = map[string][]Task{}
	for _, t := range tasks {
		if e, ok := s.queues[t.Source]; ok && e.Incarnation == t.Incarnation && len(s.tasks[t.Source]) < maxTasks {
			s.tasks[t.Source] = append(s.tasks[t.Source], t)
		}
	}
}

// storedTasks returns all tasks in snapshot order.
func (s *state) storedTasks() (all []Task) {
	for _, name := range slices.Sorted(maps.Keys(s.tasks)) {
		all = append(all, s.tasks[name]...)
	}
	return all
}

// StartTask creates a RUNNING task for the queue t.Source, with t's ID, Destination, Confined, Rate,
// Started, ToMove, Replay, Cursor, Plan and Owner. It returns the errors of Get, ErrTaskActive or ErrTooManyTasks.
func (c *Catalog) StartTask(ctx context.Context, t Task) (Task, error) {
	e, err := c.catchUpAndResolve(ctx, t.Source)
	if err != nil {
		return Task{}, err
	}
	return c.writeTask(ctx, record{Op: opTask, Name: e.Name, Incarnation: e.Incarnation, Task: &taskRecord{
		ID: t.ID, Destination: t.Destination, Rate: t.Rate, Started: t.Started, ToMove: t.ToMove, Owner: t.Owner,
		Confined: t.Confined, Replay: t.Replay, Plan: t.Plan, Cursor: t.Cursor,
	}})
}

// ReportTask records the progress of an active task. It returns ErrNotFound if the task has
// finished or has another owner.
func (c *Catalog) ReportTask(ctx context.Context, t Task, p Progress) (Task, error) {
	return c.writeTask(ctx, record{Op: opProgress, Name: t.Source, Incarnation: t.Incarnation, Task: &taskRecord{
		ID: t.ID, Status: p.Status, Moved: p.Moved, Reason: p.Reason, Owner: p.Owner, Was: p.Was, Cursor: p.Cursor,
		Plan: p.Plan, ToMove: p.ToMove,
	}})
}

// ConfirmTaskOwner reads the catalog log to its end, and returns ErrNotFound unless t.Owner is still the task's owner.
func (c *Catalog) ConfirmTaskOwner(ctx context.Context, t Task) error {
	if err := c.sharedCatchUp(ctx); err != nil {
		return err
	}
	if !slices.ContainsFunc(c.Tasks(t.Source), func(now Task) bool { return now.ID == t.ID && now.Owner == t.Owner }) {
		return ErrNotFound
	}
	return nil
}

// CancelTask asks the owner of a RUNNING task to stop it. It returns ErrNotFound if the task does
// not exist or is not running.
func (c *Catalog) CancelTask(ctx context.Context, source, id string) (Task, error) {
	e, err := c.catchUpAndResolve(ctx, source)
	if err != nil {
		return Task{}, err
	}
	return c.writeTask(ctx, record{Op: opCancel, Name: e.Name, Incarnation: e.Incarnation, Task: &taskRecord{ID: id}})
}

func (c *Catalog) writeTask(ctx context.Context, r record) (Task, error) {
	o, err := c.write(ctx, r)
	if err == nil {
		switch o.verdict {
		case applied:
			return o.task, nil
		case exists:
			err = ErrTaskActive
		case busy:
			err = ErrTooManyTasks
		case absent, outdated:
			err = ErrNotFound
		}
	}
	return Task{}, fmt.Errorf("writing a move task of queue %s: %w", r.Name, err)
}

// Tasks returns the most recent tasks of a queue, newest first. The caller must not modify the list.
func (c *Catalog) Tasks(source string) []Task {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.state.tasks[source]
}

// MoveTasks returns the most recent move tasks of a queue, newest first, without the tasks that replay deleted
// messages. The list is a copy.
func (c *Catalog) MoveTasks(source string) []Task {
	return slices.DeleteFunc(slices.Clone(c.Tasks(source)), func(t Task) bool { return t.Replay != "" })
}

// ActiveTasks returns the active tasks of all queues, ordered by queue name.
func (c *Catalog) ActiveTasks() (active []Task) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(c.state.tasks)) {
		if t := c.state.tasks[name][0]; t.Status.Active() {
			active = append(active, t)
		}
	}
	return active
}
