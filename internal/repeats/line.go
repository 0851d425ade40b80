package repeats

import (
	"maps"
	"sync"
	"time"
)

const (
	// reminder is after how long a failure that goes on is news again.
	reminder = 10 * time.Minute
	// most is how many different failures are remembered.
	most = 100
)

// Line remembers the failures that were logged. Its zero value is ready; it is safe for
// concurrent use.
type Line struct {
	mu   sync.Mutex
	said map[string]time.Time // by their text
}

// News reports whether a failure is worth a line of the log: none with this text was in the
// last ten minutes, or it works since.
func (l *Line) News(err error) bool { return l.news(err.Error()) }

// Due is News for a condition that is logged as one, however its description changes.
func (l *Line) Due() bool { return l.news("") }

func (l *Line) news(text string) bool {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.said[text]; ok && now.Sub(at) < reminder {
		return false
	}
	if len(l.said) >= most {
		maps.DeleteFunc(l.said, func(_ string, at time.Time) bool { return now.Sub(at) >= reminder })
		if len(l.said) >= most {
			return false // too many to tell each
		}
	}
	if l.said == nil {
		l.said = map[string]time.Time{}
	}
	l.said[text] = now
	return true
}

// Over notes that it works, and reports whether a failure was logged before.
func (l *Line) Over() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	failed := len(l.said) > 0
	clear(l.said)
	return failed
}
