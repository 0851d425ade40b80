package topicd

import (
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// RejectWrite rejects the next write request in the scope with OVERLOADED, and stores the requests that follow it
// in its session until the client ends the session. None of them is acknowledged, and neither are earlier requests
// that were still being written. The log then has a gap in the producer's sequence numbers.
//
// A YDB partition does this when it is briefly over its limit of bytes in flight or out of disk space: it drops
// the request but keeps its owner, and later requests are already on their way. The scope is as for Stall.
// Source: ydb/core/persqueue/pqtablet/partition/partition_write.cpp, HandleOnWrite and PreProcessRequest.
func (c *Control) RejectWrite(scope string) (undo func()) {
	var mu sync.Mutex
	var stream uint64 // whose request was rejected
	return c.Intercept(func(p Passing) Fault {
		mu.Lock()
		defer mu.Unlock()
		m, ok := p.Message.(*writeFromClient)
		isWrite := ok && m.GetWriteRequest() != nil
		if isWrite && stream == 0 && c.covers(scope, p.Path) {
			stream = p.Stream
			c.hit("RejectWrite", p.Method, p.Path)
			return Fault{Response: &writeFromServer{
				Status: Ydb.StatusIds_OVERLOADED, Issues: issues("status is not ok: try later. Write inflight limit reached"),
			}}
		}
		return Fault{Drop: stream != 0 && p.Stream == stream && p.Direction == FromServer}
	})
}
