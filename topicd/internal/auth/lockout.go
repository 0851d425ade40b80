package auth

import (
	"sync"
	"time"
)

// YDB's defaults for account_lockout.
const (
	lockoutFailures = 4
	lockoutDuration = time.Hour
)

// lockout locks the user after repeated wrong passwords, from whatever address. Only the profiles use it, because
// it lets anyone who can reach the port lock the user out. Source: ydb/library/login/login.cpp, CheckLockOutUser
// and LoginUser.
type lockout struct {
	mu       sync.Mutex
	failures int
	last     time.Time // of the last counted failure
}

// allow records a login attempt, and returns false if the user is locked. Such an attempt does not extend the lock.
func (l *lockout) allow(now time.Time, failed bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.last) > lockoutDuration {
		l.failures = 0
	}
	switch {
	case l.failures >= lockoutFailures:
		return false
	case failed:
		l.failures++
		l.last = now
	default:
		l.failures = 0
	}
	return true
}
