package ondemand

import "sync"

// Task runs a function on demand, one run at a time. It is safe for concurrent use.
type Task struct {
	work    func()
	running sync.WaitGroup

	mu                 sync.Mutex
	due, awake, closed bool
}

// New returns an idle Task. The caller must close it.
func New(work func()) *Task { return &Task{work: work} }

// Wake schedules a run and returns immediately. Calls during a run are coalesced into one more run.
func (t *Task) Wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	t.due = true
	if !t.awake {
		t.awake = true
		t.running.Go(func() {
			for t.next() {
				t.work()
			}
		})
	}
}

// next reports whether another run is due. If not, the Task becomes idle.
func (t *Task) next() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awake = t.due
	t.due = false
	return t.awake
}

// Close waits for the scheduled runs to finish. Later calls of Wake are ignored.
func (t *Task) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.running.Wait()
}
