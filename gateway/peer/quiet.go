package peer

import (
	"context"
	"net"
	"net/http"
	"time"

	"sqsgate/internal/retry"
)

// quietPoll is the pause between two looks of AwaitQuiet.
const quietPoll = 5 * time.Millisecond

// ConnState is that of an http.Server on a Listener of a Table. AwaitQuiet and Unwatched need it.
func ConnState(c net.Conn, state http.ConnState) {
	own, ok := unwrap(c)
	if !ok {
		return
	}
	own.unwatched.Store(false) // it held for one request
	active := state == http.StateActive
	switch {
	case own.active.Swap(active) == active:
	case active:
		own.table.begun.Add(1)
	default:
		own.table.answered.Add(1)
	}
}

// AwaitQuiet returns when no connection is open, none has had a request for as long as quiet, or
// ctx ends. Connections are served meanwhile. http.Server.Shutdown instead keeps one that has had no
// request yet open for five seconds, and drops the request that comes on it.
func (t *Table) AwaitQuiet(ctx context.Context, quiet time.Duration) {
	for answered, since := t.answered.Load(), time.Now(); !t.empty(); {
		if t.begun.Load() != answered {
			answered, since = t.answered.Load(), time.Now()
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
