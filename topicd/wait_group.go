package topicd

import (
	"sync"
	"time"
)

// waitGroup counts calls and their goroutines. Unlike sync.WaitGroup, it admits no new calls once wait has been
// called.
type waitGroup struct {
	mu   sync.Mutex
	n    int
	shut bool
	idle chan struct{} // closed when shut and n is 0
}

func (w *waitGroup) enter() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shut {
		return false
	}
	w.n++
	return true
}

func (w *waitGroup) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.n--
	if w.n == 0 && w.idle != nil {
		close(w.idle)
	}
}

// Go runs f in a counted goroutine. The caller must itself be counted, so that wait cannot have returned yet.
func (w *waitGroup) Go(f func()) {
	w.mu.Lock()
	w.n++
	w.mu.Unlock()
	go func() {
		defer w.leave()
		f()
	}()
}

// wait stops admitting calls and waits for those in flight. It returns false on timeout.
func (w *waitGroup) wait(limit time.Duration) bool {
	w.mu.Lock()
	w.shut = true
	if w.n == 0 {
		w.mu.Unlock()
		return true
	}
	w.idle = make(chan struct{})
	w.mu.Unlock()
	select {
	case <-w.idle:
		return true
	case <-time.After(limit):
		return false
	}
}
