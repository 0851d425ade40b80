package consumer

import "sync"

// mailboxLimit bounds the client requests that wait for one partition. Other events are limited by their senders, except
// snapshotLags, which can arrive once for each snapshot of another partition.
const mailboxLimit = 1 << 14

type envelope struct {
	event event
	// attempt identifies the run of the event loop that the event is meant for, so that a restarted loop can ignore stale
	// events. 0 means any run.
	attempt int64
}

// rejectAll discards events, and returns err to the senders that wait for a response.
func rejectAll(events []envelope, err error) {
	for _, e := range events {
		if r, ok := e.event.(request); ok {
			r.reject(err)
		}
	}
}

// mailbox is the input queue of a partition's event loop. It never blocks the sender.
type mailbox struct {
	mu     sync.Mutex
	events []envelope
	calls  int
	closed bool
	wake   chan struct{}
}

func newMailbox() mailbox { return mailbox{wake: make(chan struct{}, 1)} }

// put adds an event. It rejects calls above the limit, and everything once the
// mailbox is closed.
func (m *mailbox) put(e envelope) bool {
	_, isCall := e.event.(*call)
	m.mu.Lock()
	overLimit := isCall && m.calls >= mailboxLimit
	if m.closed || overLimit {
		m.mu.Unlock()
		return false
	}
	if isCall {
		m.calls++
	}
	m.events = append(m.events, e)
	m.mu.Unlock()
	m.poke()
	return true
}

// poke wakes the event loop without an event.
func (m *mailbox) poke() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// take returns the queued events. buf is reused for the next ones.
func (m *mailbox) take(buf []envelope) []envelope {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.events
	m.events = buf[:0]
	m.calls = 0
	return taken
}

// close rejects further events and returns the remaining ones.
func (m *mailbox) close() []envelope {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	return m.take(nil)
}
