package appender

import (
	"errors"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/ydb"
)

const (
	// rejectedAfter is how long records may be rejected with OVERLOADED before the log counts as blocked.
	rejectedAfter = 2 * time.Second
	// heldAfter is the same for records that get no response. It exceeds the time that a request
	// of maxRequestBytes waits for the smallest write quota.
	heldAfter = 12 * time.Second
)

// ErrBlocked means that the log has not accepted a record for too long.
var ErrBlocked = errors.New("the database does not accept writes; it may be over its storage quota")

// Blocked returns an error that is ErrBlocked if no record has been acknowledged for too long.
func (a *Appender[O]) Blocked() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waitingSince.IsZero() {
		return nil
	}
	switch waited := time.Since(a.waitingSince); {
	case waited >= rejectedAfter && ydb.Is(a.failure, Ydb.StatusIds_OVERLOADED):
		return fmt.Errorf("%w: %w", ErrBlocked, a.failure)
	case waited >= heldAfter:
		return fmt.Errorf("%w: no write to %s was acknowledged for %v", ErrBlocked, a.topic, heldAfter)
	}
	return nil
}

// NeedsProbe reports whether only a probe can tell if the log accepts records: none is waiting, and
// either the last one was abandoned or there is another suspicion.
func (a *Appender[O]) NeedsProbe(suspected bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.unacked) == 0 && (suspected || !a.waitingSince.IsZero())
}

// RestartWait makes Blocked disregard the time so far. It is for the end of an outage, which says nothing about a quota.
func (a *Appender[O]) RestartWait() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.waitingSince.IsZero() {
		a.waitingSince = time.Now()
	}
}
