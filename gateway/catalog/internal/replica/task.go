package replica

import (
	"cmp"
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
	Reason  string     `json:"reason,omitempty"`  // why the task failed, or why its last round failed or moved nothing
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

// TaskRecord holds the fields of a task, progress or cancel record.
type TaskRecord struct {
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
func (s *state) task(offset int64, r *Record, e Entry) Outcome {
	tasks := s.tasks[r.Name]
	if r.Op == OpTask {
		switch {
		case len(tasks) > 0 && tasks[0].Status.Active():
			return Outcome{Verdict: Exists, Task: tasks[0]}
		case s.activeTasks() >= maxActiveTasks:
			return Outcome{Verdict: Busy}
		}

		t := Task{
			ID: r.Task.ID, Source: r.Name, Incarnation: e.Incarnation, Destination: r.Task.Destination, Rate: r.Task.Rate,
			Started: r.Task.Started, Status: TaskRunning, ToMove: r.Task.ToMove, Owner: r.Task.Owner, Version: offset,
			Confined: r.Task.Confined, Replay: r.Task.Replay, Plan: r.Task.Plan, Cursor: r.Task.Cursor,
		}
		s.tasks[r.Name] = append([]Task{t}, tasks[:min(len(tasks), maxTasks-1)]...)
		return Outcome{Verdict: Applied, Task: t}
	}

	at := slices.IndexFunc(tasks, func(t Task) bool { return t.ID == r.Task.ID })
	if at < 0 || !tasks[at].Status.Active() {
		return Outcome{Verdict: Absent}
	}

	t := tasks[at]
	if r.Op == OpCancel {
		if t.Status != TaskRunning {
			return Outcome{Verdict: Absent}
		}
		t.Status = TaskCancelling
	} else {
		// Accept a report only from the gateway that runs the task, or from one that is taking over from that gateway.
		if from := r.Task.Was; t.Owner != r.Task.Owner && (from == "" || t.Owner != from) {
			return Outcome{Verdict: Outdated}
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
	return Outcome{Verdict: Applied, Task: t}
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

// Tasks returns the most recent tasks of a queue, newest first. The caller must not modify the list.
func (v *View) Tasks(source string) []Task {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.tasks[source]
}

// MoveTasks returns the most recent move tasks of a queue, newest first, without the tasks that replay deleted
// messages. The list is a copy.
func (v *View) MoveTasks(source string) []Task {
	return slices.DeleteFunc(slices.Clone(v.Tasks(source)), func(t Task) bool { return t.Replay != "" })
}

// ActiveTasks returns the active tasks of all queues, ordered by queue name.
func (v *View) ActiveTasks() (active []Task) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(v.state.tasks)) {
		if t := v.state.tasks[name][0]; t.Status.Active() {
			active = append(active, t)
		}
	}
	return active
}
