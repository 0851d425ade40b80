package backlog

import (
	"sync"
	"time"
)

// waits records when the healthy messages were acknowledged and first received. The receipt can come first,
// because the two responses use different connections.
type waits struct {
	mu           sync.Mutex
	acknowledged map[int]time.Time // by message number, since the last reset
	received     map[int]time.Time
}

func newWaits() *waits {
	return &waits{acknowledged: map[int]time.Time{}, received: map[int]time.Time{}}
}

// reset begins a new measurement, which leaves out the messages that were acknowledged so far.
func (w *waits) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.acknowledged)
}

func (w *waits) acknowledge(number int, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acknowledged[number] = at
}

func (w *waits) receive(number int, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, again := w.received[number]; !again {
		w.received[number] = at
	}
}

// worst returns the longest wait, and whether all messages have arrived. An outstanding message has waited
// until now.
func (w *waits) worst(now time.Time) (longest time.Duration, complete bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	complete = true
	for number, acknowledged := range w.acknowledged {
		received, arrived := w.received[number]
		if !arrived {
			received = now
			complete = false
		}
		longest = max(longest, received.Sub(acknowledged))
	}
	return longest, complete
}
