package topicd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// SilenceAfter silences the next stream of the method that is opened in the scope, after n of its messages
// in either direction have passed. Unlike Silence it hits sessions that are open only for an instant. If that
// stream ends earlier, a later one is hit. The scope is as for Stall.
func (c *Control) SilenceAfter(method, scope string, n int) (undo func()) {
	var mu sync.Mutex
	passed := make(map[uint64]int) // by stream; nil once one was silenced
	return c.Intercept(func(p Passing) Fault {
		mu.Lock()
		defer mu.Unlock()
		if passed == nil {
			return Fault{}
		}
		count, known := passed[p.Stream]
		if !known && !c.begins(p, method, scope) {
			return Fault{}
		}
		if count == n {
			passed = nil
			c.hit("SilenceAfter", method, p.Path)
			return Fault{silence: true}
		}
		passed[p.Stream]++
		return Fault{}
	})
}

// OverdueLimits says how long a client may wait after each kind of loss.
type OverdueLimits struct {
	// Read applies to the messages of a read session and to its status requests, which a read quota can delay.
	Read time.Duration
	// WriteOpening applies to the opening of a write session, which a write quota can delay.
	WriteOpening time.Duration
	Other        time.Duration
}

// OnOverdueBy calls report when a client keeps a stalled call or a silent stream open for too long after it lost a
// request or a response. This finds waits without a deadline, even if nobody is blocked by them yet.
func (c *Control) OnOverdueBy(limits OverdueLimits, report func(what string)) {
	c.overdue.Store(&overdue{limits, report})
}

type overdue struct {
	limits OverdueLimits
	report func(what string)
}

// of returns the limit after the loss of a message.
func (l OverdueLimits) of(lost any) time.Duration {
	switch m := lost.(type) {
	case *readFromClient:
		if m.GetPartitionSessionStatusRequest() != nil {
			return l.Read
		}
	case *readFromServer:
		if m.GetReadResponse() != nil {
			return l.Read
		}
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		if m.GetInitRequest() != nil {
			return l.WriteOpening
		}
	case *Ydb_Topic.StreamWriteMessage_FromServer:
		if m.GetInitResponse() != nil {
			return l.WriteOpening
		}
	}
	return l.Other
}

// lost notes that a message of the call with the context ctx was lost.
func (c *Control) lost(ctx context.Context, method, path string, m any) {
	o := c.overdue.Load()
	if o == nil || !awaited(m) {
		return
	}
	limit := o.limits.of(m)
	what := fmt.Sprintf("%s of %s is still open %v after it lost %.200v", leafOf(method), path, limit, fmt.Sprint(m))
	timer := time.AfterFunc(limit, func() { o.report(what) })
	context.AfterFunc(ctx, func() { timer.Stop() })
}

// awaited reports whether the loss of a message leaves the client waiting.
func awaited(m any) bool {
	switch m := m.(type) {
	case *readFromClient:
		return m.GetInitRequest() != nil || m.GetCommitOffsetRequest() != nil || m.GetPartitionSessionStatusRequest() != nil
	case *readFromServer:
		return m.GetInitResponse() != nil || m.GetReadResponse() != nil || m.GetCommitOffsetResponse() != nil
	case *Ydb_Topic.StreamWriteMessage_FromServer:
		return m.GetServerMessage() != nil
	default:
		return true
	}
}
