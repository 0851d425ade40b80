package repeats

import (
	"maps"
	"sync"
	"time"
)

const (
	// reminder is the interval at which a persistent error is logged again.
	reminder = 10 * time.Minute
	// maxErrors is the number of distinct errors that are remembered.
	maxErrors = 100
)

// Line remembers the errors that one loop has logged. The zero value is ready for use. It is
// safe for concurrent use.
type Line struct {
	mu     sync.Mutex
	logged map[string]time.Time // by error text
}

// ShouldLog reports whether err should be logged: no error with the same text was logged in the last
// ten minutes, or Reset was called since.
func (l *Line) ShouldLog(err error) bool { return l.shouldLog(err.Error()) }

// Due is like ShouldLog for a single condition whose description may change.
func (l *Line) Due() bool { return l.shouldLog("") }

func (l *Line) shouldLog(text string) bool {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.logged[text]; ok && now.Sub(at) < reminder {
		return false
	}
	if len(l.logged) >= maxErrors {
		maps.DeleteFunc(l.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= reminder })
		if len(l.logged) >= maxErrors {
			return false // too many distinct errors to log each
		}
	}
	if l.logged == nil {
		l.logged = map[string]time.Time{}
	}
	l.logged[text] = now
	return true
}

// Reset records a success and reports whether an error was logged since the previous one.
func (l *Line) Reset() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	failed := len(l.logged) > 0
	clear(l.logged)
	return failed
}
