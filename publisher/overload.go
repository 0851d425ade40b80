package publisher

import (
	"context"
	"errors"
	"time"
)

const (
	// marginPeriod is how long one timeout justifies refusing other messages.
	marginPeriod = 10 * time.Second
	// marginPerTimeout multiplies the time for which a message was in flight when its deadline passed.
	marginPerTimeout = 2
	// maxMarginPerResponse multiplies the duration of a successful request.
	maxMarginPerResponse = 4
)

// margin is the time that a waiting message of Publish must have left to be sent. Without it, an
// overloaded Publisher sends only its oldest messages, whose deadlines all pass before the response.
//
// It comes from timeouts, and not from a prediction, so a backlog that clears in time loses nothing.
// The zero value rejects no message.
type margin struct {
	needed time.Duration
	ends   time.Time
}

// noteWithdrawal raises the margin if a message in flight has missed its deadline, mostly because it had waited.
func (m *margin) noteWithdrawal(withdrawn *item) {
	if withdrawn.call.bulk || !errors.Is(withdrawn.call.ctx.Err(), context.DeadlineExceeded) {
		return
	}

	waited := withdrawn.request.began.Sub(withdrawn.accepted)
	inFlight := time.Since(withdrawn.request.began)
	if waited < inFlight {
		return
	}

	m.needed = max(m.current(), marginPerTimeout*inFlight)
	m.ends = time.Now().Add(marginPeriod)
}

// noteResponse lowers a margin that has grown while the server was silent.
func (m *margin) noteResponse(took time.Duration) {
	m.needed = min(m.needed, maxMarginPerResponse*took)
}

func (m *margin) current() time.Duration {
	if time.Now().After(m.ends) {
		return 0
	}
	return m.needed
}

// rejects reports whether a waiting message should fail instead of being sent. A message may always wait for
// half of its time, so some are sent however large the margin is.
func (m *margin) rejects(waiting *item) bool {
	deadline, hasDeadline := waiting.call.ctx.Deadline()
	if !hasDeadline || waiting.call.bulk {
		return false
	}

	// A deadline can pass just before its context ends. Without a margin, only the context stops the message.
	left := max(time.Until(deadline), 0)
	return left < min(m.current(), time.Since(waiting.accepted))
}
