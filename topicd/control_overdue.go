package topicd

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// SilenceAfter lets n stream messages in the scope pass, in either direction, and silences the stream of
// the next one. Unlike Silence it hits sessions that are open only for an instant. The scope is as for Stall.
func (c *Control) SilenceAfter(scope string, n int) (release func()) {
	var seen atomic.Int64
	return c.Intercept(func(p Passing) Fault {
		return Fault{silence: p.Stream != 0 && c.covers(scope, p.Path) && seen.Add(1) == int64(n)+1}
	})
}

// OnOverdue calls report when a client keeps a stalled call or a silent stream open for limit after it
// lost a request or a response. This finds waits without a deadline, even if nobody is blocked by them yet.
func (c *Control) OnOverdue(limit time.Duration, report func(what string)) {
	c.overdue.Store(&overdue{limit, report})
}

type overdue struct {
	limit  time.Duration
	report func(what string)
}

// lost notes that a message of the call with the context ctx was lost.
func (c *Control) lost(ctx context.Context, method, path string, m any) {
	o := c.overdue.Load()
	if o == nil || !awaited(m) {
		return
	}
	what := fmt.Sprintf("%s of %s is still open %v after it lost %.200v", leafOf(method), path, o.limit, fmt.Sprint(m))
	timer := time.AfterFunc(o.limit, func() { o.report(what) })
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
