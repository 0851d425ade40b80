package ondemand

import "sync"

// Task is a function that is run when it is woken, one run at a time. It is safe for concurrent use.
type Task struct {
	work    func()
	running sync.WaitGroup

	mu                 sync.Mutex
	due, awake, closed bool
}

// New makes a Task that sleeps. Close it.
func New(work func()) *Task { return &Task{work: work} }

// Wake has the function run, without waiting for that. Wakes during a run share the next one.
func (t *Task) Wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	if t.due = true; !t.awake {
		t.awake = true
		t.running.Go(func() {
			for t.next() {
				t.work()
			}
		})
	}
}

// next reports whether another run is due; if not, the Task sleeps from now on.
func (t *Task) next() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awake, t.due = t.due, false
	return t.awake
}

// Close ignores further wakes, and waits for the runs of earlier ones.
func (t *Task) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.running.Wait()
}
