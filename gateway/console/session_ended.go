package console

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// maxEndedSessions bounds the sessions that are remembered after their users have signed out.
const maxEndedSessions = 1000

// endedSessions holds the sessions whose users have signed out. The zero value is empty.
type endedSessions struct {
	mu       sync.Mutex
	expiries map[string]int64 // in Unix seconds, by session
	// forgotten is the latest expiry of a session that did not fit. Every session that expires by then counts as ended.
	forgotten int64
}

func (e *endedSessions) add(session string, expiry int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.expiries == nil {
		e.expiries = map[string]int64{}
	}
	e.expiries[strings.Clone(session)] = expiry // The session is a part of a header, which may be large.

	if len(e.expiries) > maxEndedSessions {
		e.forgotten = max(e.forgotten, slices.Min(slices.Collect(maps.Values(e.expiries))))
		maps.DeleteFunc(e.expiries, func(_ string, other int64) bool { return other <= e.forgotten })
	}
}

func (e *endedSessions) has(session string, expiry int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, found := e.expiries[session]
	return found || expiry <= e.forgotten
}
