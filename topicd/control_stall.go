package topicd

import (
	"path"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// Stall leaves the next n calls of the method without a response; a negative n means all calls until
// undo is called. For a stream it is the init request that gets no response. The calls have no effect, and
// those that were stalled stay so after undo, until their clients cancel them.
//
// The scope is a topic or a directory, absolute or relative to the database; "" means all paths.
// Source: ydb/core/persqueue/writer, the partition choosers, which have no timeout.
func (c *Control) Stall(method, scope string, n int) (undo func()) {
	var seen atomic.Int64
	return c.Intercept(func(p Passing) Fault {
		if !c.begins(p, method, scope) {
			return Fault{}
		}
		if n >= 0 && seen.Add(1) > int64(n) {
			return Fault{}
		}
		c.hit("Stall", method, p.Path)
		return Fault{silence: true}
	})
}

// Silence makes the open streams of the method, such as StreamRead or Session, lose every further message in both
// directions, their final status included, while the connection stays healthy. Streams opened later are not
// affected. It returns the number of streams silenced. The scope is as for Stall.
func (c *Control) Silence(method, scope string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for s, path := range c.streams {
		if leafOf(s.method) == method && c.covers(scope, path) && s.silence() {
			n++
		}
	}
	return n
}

// Calls returns how many calls of the method have arrived, regardless of their outcome.
func (c *Control) Calls(method string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.calls[method]
}

func (c *Control) count(method string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls[leafOf(method)]++
}

// covers reports whether an absolute path is the scope or lies below it.
func (c *Control) covers(scope, path string) bool {
	return scope == "" || below(path, c.absolute(scope))
}

func (c *Control) absolute(name string) string {
	if s := c.server.Load(); s != nil && name != "" && !path.IsAbs(name) {
		return path.Join(s.opts.Database, name)
	}
	return name
}

// pathOf returns the absolute path that a unary request or an init request names, or "".
func (c *Control) pathOf(request any) string {
	switch m := request.(type) {
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		return c.absolute(m.GetInitRequest().GetPath())
	case *Ydb_Topic.StreamReadMessage_FromClient:
		if topics := m.GetInitRequest().GetTopicsReadSettings(); len(topics) > 0 {
			return c.absolute(topics[0].GetPath())
		}
	case *sessionRequest:
		return c.absolute(m.GetSessionStart().GetPath())
	case interface{ GetPath() string }:
		return c.absolute(m.GetPath())
	}
	return ""
}

// begins reports whether p is the first message of a call of the method in the scope.
func (c *Control) begins(p Passing, method, scope string) bool {
	return p.first && p.Method == method && c.covers(scope, p.Path)
}
