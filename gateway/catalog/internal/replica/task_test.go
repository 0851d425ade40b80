package replica

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func taskState() *state {
	s := newState(testNames())
	for i, name := range []string{"dlq", "other"} {
		r := Record{Op: OpCreate, Name: name, Incarnation: uint64(i + 1)}
		s.apply(int64(i), &r)
	}
	return s
}

// Each sequence of task records leads to the expected verdict and task.
func TestTaskRecords(t *testing.T) {
	start := Record{Op: OpTask, Name: "dlq", Incarnation: 1, Task: &TaskRecord{ID: "t", Destination: "q", Rate: 5, Started: 7, ToMove: 9, Owner: "a"}}
	cancel := Record{Op: OpCancel, Name: "dlq", Incarnation: 1, Task: &TaskRecord{ID: "t"}}
	report := func(owner, was string, status TaskStatus, moved int64) Record {
		return Record{Op: OpProgress, Name: "dlq", Incarnation: 1, Task: &TaskRecord{ID: "t", Owner: owner, Was: was, Status: status, Moved: moved}}
	}
	other := func(r Record, change func(*Record)) Record {
		task := *r.Task
		r.Task = &task
		change(&r)
		return r
	}
	tests := []struct {
		name    string
		records []Record
		last    Verdict
		status  TaskStatus
		moved   int64
		owner   string
	}{
		{"it starts running", []Record{start}, Applied, TaskRunning, 0, "a"},
		{"its owner reports", []Record{start, report("a", "", TaskRunning, 3)}, Applied, TaskRunning, 3, "a"},
		{"moved never falls", []Record{start, report("a", "", TaskRunning, 3), report("a", "", TaskRunning, 2)}, Applied, TaskRunning, 3, "a"},
		{"it completes", []Record{start, report("a", "", TaskCompleted, 9)}, Applied, TaskCompleted, 9, "a"},
		{"it fails", []Record{start, report("a", "", TaskFailed, 1)}, Applied, TaskFailed, 1, "a"},
		{"nothing follows the end", []Record{start, report("a", "", TaskCompleted, 9), report("a", "", TaskRunning, 10)}, Absent, TaskCompleted, 9, "a"},
		{"a cancellation", []Record{start, cancel}, Applied, TaskCancelling, 0, "a"},
		{"a second cancellation", []Record{start, cancel, cancel}, Absent, TaskCancelling, 0, "a"},
		{"a report does not undo it", []Record{start, cancel, report("a", "", TaskRunning, 4)}, Applied, TaskCancelling, 4, "a"},
		{"its end", []Record{start, cancel, report("a", "", TaskCancelled, 4)}, Applied, TaskCancelled, 4, "a"},
		{"it was done before it could be cancelled", []Record{start, cancel, report("a", "", TaskCompleted, 9)}, Applied, TaskCompleted, 9, "a"},
		{"cancelling what is over", []Record{start, report("a", "", TaskCompleted, 9), cancel}, Absent, TaskCompleted, 9, "a"},
		{"a stranger reports", []Record{start, report("b", "", TaskCompleted, 9)}, Outdated, TaskRunning, 0, "a"},
		{"a takeover", []Record{start, report("b", "a", TaskRunning, 2)}, Applied, TaskRunning, 2, "b"},
		{"the former owner reports", []Record{start, report("b", "a", TaskRunning, 2), report("a", "", TaskCompleted, 9)}, Outdated, TaskRunning, 2, "b"},
		{"two take over, the first wins", []Record{start, report("b", "a", TaskRunning, 2), report("c", "a", TaskRunning, 3)}, Outdated, TaskRunning, 2, "b"},
		{"a second task beside it", []Record{start, other(start, func(r *Record) { r.Task.ID = "u" })}, Exists, TaskRunning, 0, "a"},
		{"another task's report", []Record{start, other(report("a", "", TaskFailed, 1), func(r *Record) { r.Task.ID = "u" })}, Absent, TaskRunning, 0, "a"},
		{"another incarnation's report", []Record{start, other(report("a", "", TaskFailed, 1), func(r *Record) { r.Incarnation = 8 })}, Absent, TaskRunning, 0, "a"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := taskState()
			var o Outcome
			for i := range tt.records {
				o, _ = s.apply(int64(10+i), &tt.records[i])
			}
			got := s.tasks["dlq"]
			if o.Verdict != tt.last || len(got) != 1 {
				t.Fatalf("verdict %d, tasks %+v; want verdict %d and one task", o.Verdict, got, tt.last)
			}
			want := Task{
				ID: "t", Source: "dlq", Incarnation: 1, Destination: "q", Rate: 5, Started: 7, ToMove: 9,
				Status: tt.status, Moved: tt.moved, Owner: tt.owner, Version: got[0].Version,
			}
			if diff := cmp.Diff(want, got[0]); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestTaskLimits(t *testing.T) {
	s := taskState()
	offset := int64(10)
	apply := func(r Record) Verdict {
		offset++
		o, _ := s.apply(offset, &r)
		return o.Verdict
	}
	for i := range maxTasks + 5 {
		id := fmt.Sprint("t", i)
		if v := apply(Record{Op: OpTask, Name: "dlq", Incarnation: 1, Task: &TaskRecord{ID: id, Owner: "a"}}); v != Applied {
			t.Fatalf("task %d: verdict %d", i, v)
		}
		apply(Record{Op: OpProgress, Name: "dlq", Incarnation: 1, Task: &TaskRecord{ID: id, Owner: "a", Status: TaskCompleted}})
	}
	if got := s.tasks["dlq"]; len(got) != maxTasks || got[0].ID != "t14" || got[maxTasks-1].ID != "t5" {
		t.Errorf("kept %d tasks: %+v", len(got), got)
	}
	for i := range maxActiveTasks + 1 {
		name := fmt.Sprint("q", i)
		apply(Record{Op: OpCreate, Name: name, Incarnation: 1})
		want := Applied
		if i == maxActiveTasks {
			want = Busy
		}
		if v := apply(Record{Op: OpTask, Name: name, Incarnation: 1, Task: &TaskRecord{ID: "t", Owner: "a"}}); v != want {
			t.Fatalf("active task %d: verdict %d", i, v)
		}
	}
	// Tasks are removed with their queue.
	apply(Record{Op: OpDelete, Name: "q0", Incarnation: 1})
	apply(Record{Op: OpForget, Name: "q1", Incarnation: 1})
	if s.tasks["q0"] != nil || s.tasks["q1"] != nil || s.activeTasks() != maxActiveTasks-2 {
		t.Errorf("%d active tasks after two queues went", s.activeTasks())
	}
}
