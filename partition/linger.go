package partition

import "time"

const (
	// maxLingerMessages: more than these share their syncs well enough without waiting.
	maxLingerMessages = 8
	// maxLinger bounds a wait, which is otherwise twice as long as the last answer took.
	maxLinger = time.Millisecond
	// maxLingerPause is how many answers go by between two tries where waiting does not pay.
	maxLingerPause = 1023
)

// linger decides whether a request to a server in this process waits for more messages.
//
// A few callers who each send again as soon as they are answered fall into two halves that take
// turns, and every message waits for two syncs. If one half waits for the other, all share one.
// Callers who come as they please would only be held up. So a wait has paid when all came in time
// and nobody else behind them, and the more waits fail the rarer they are tried. See ADR 33.
//
// It has no clock and no lock. The zero value does not wait.
type linger struct {
	want    int       // messages that the next request waits for
	until   time.Time // and no longer
	held    bool      // the request has waited
	late    bool      // and until has passed
	penalty int       // answers without a wait that a failure costs
	pause   int       // those that are left
}

// wait returns how much longer a request of so many messages waits; 0 = it is sent.
func (l *linger) wait(now time.Time, queued int) time.Duration {
	left := l.until.Sub(now)
	if l.late = left <= 0; l.late || queued >= l.want {
		l.want = 0 // also if it has to be sent again
		return 0
	}
	l.held = true
	return left
}

// answered notes that a request of acked messages is answered, and that queued came meanwhile.
func (l *linger) answered(now time.Time, took time.Duration, acked, queued int) {
	switch {
	case !l.held:
		l.pause = max(0, l.pause-1)
	case l.late || queued > 0:
		l.pause, l.penalty = l.penalty, min(2*l.penalty+1, maxLingerPause)
	default:
		l.penalty = l.penalty * 3 / 4
	}
	l.held, l.want, l.until = false, acked+queued, now.Add(min(2*took, maxLinger))
	if l.pause > 0 || l.want > maxLingerMessages {
		l.want = 0
	}
}
