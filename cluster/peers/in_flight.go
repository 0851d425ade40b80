package peers

import "sync"

// inFlight counts in-flight requests, and rejects new ones after drain.
type inFlight struct {
	mu    sync.Mutex
	count int
	over  chan struct{} // nil before drain; closed when the last request has ended after drain
}

// begin counts a new request. It returns false after drain.
func (w *inFlight) begin() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over != nil {
		return false
	}
	w.count++
	return true
}

func (w *inFlight) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count--
	if w.count == 0 && w.over != nil {
		close(w.over)
	}
}

// drain rejects new requests, and returns a channel that is closed when all requests have ended.
// Call it once.
func (w *inFlight) drain() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = make(chan struct{})
	if w.count == 0 {
		close(w.over)
	}
	return w.over
}
