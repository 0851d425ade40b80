package connlimit

import (
	"context"
	"net"
	"net/http"
	"time"

	"sqsgate/internal/retry"
)

// quietPoll is the polling interval of AwaitQuiet.
const quietPoll = 5 * time.Millisecond

// ConnState is the http.Server.ConnState hook for a Table's listener. AwaitQuiet and Unwatched need it.
func ConnState(c net.Conn, state http.ConnState) {
	own, ok := unwrap(c)
	if !ok {
		return
	}
	own.unwatched.Store(false) // Unwatched applies to one request only
	active := state == http.StateActive
	switch {
	case own.active.Swap(active) == active:
	case active:
		own.table.begun.Add(1)
	default:
		own.table.completed.Add(1)
	}
}

// AwaitQuiet returns when no connection is open, no request has been in flight for the given duration, or ctx ends.
// Connections are served in the meantime. In contrast, http.Server.Shutdown keeps a new connection open for five
// seconds and drops a request that arrives on it.
func (t *Table) AwaitQuiet(ctx context.Context, quiet time.Duration) {
	completed := t.completed.Load()
	since := time.Now()
	for !t.empty() {
		if t.begun.Load() != completed {
			completed = t.completed.Load()
			since = time.Now()
		} else if time.Since(since) >= quiet {
			return
		}
		if !retry.Wait(ctx, quietPoll, nil) {
			return
		}
	}
}

func (t *Table) empty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.connections == 0
}
