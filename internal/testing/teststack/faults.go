package teststack

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd"
)

// FailCalls returns an interceptor that fails the calls whose method and path have the given prefixes.
func FailCalls(method, path string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) (f topicd.Fault) {
		if strings.HasPrefix(p.Method, method) && strings.HasPrefix(p.Path, path) {
			f.Status = Ydb.StatusIds_UNAVAILABLE
		}
		return f
	}
}

// DropAcks returns an interceptor that loses the acknowledgements of the writes to a topic.
func DropAcks(path string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
		return topicd.Fault{Drop: p.Path == path && response.GetWriteResponse() != nil}
	}
}

// FailEachReadInTurn fails the first read session of a topic, lets one pass and fails the next, lets two pass, and so on.
// Each attempt of a task therefore gets one step further than the one before.
func FailEachReadInTurn(path string) func(topicd.Passing) topicd.Fault {
	var mu sync.Mutex
	passed, failed := 0, 0
	return func(p topicd.Passing) (f topicd.Fault) {
		request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		if p.Path != path || request.GetInitRequest() == nil {
			return f
		}

		mu.Lock()
		defer mu.Unlock()
		if passed < failed {
			passed++
			return f
		}
		passed = 0
		failed++
		return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
	}
}

// RejectWriteSessions makes write sessions to a queue fail while they open.
func (s *Stack) RejectWriteSessions(queue string) (restore func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/"+queue {
			return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
		}
		return topicd.Fault{}
	})
}

// RejectJournal fails the descriptions of a queue's journal until restore is called.
func (s *Stack) RejectJournal(name string, status Ydb.StatusIds_StatusCode) (restore func()) {
	journal := s.JournalPath(name)
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "DescribeTopic" && p.Path == journal {
			return topicd.Fault{Status: status}
		}
		return topicd.Fault{}
	})
}

// FreezeCatalog withholds the catalog's records from the gateway until thaw is called, also in new
// sessions. All its other calls pass. hit is called for each response that is withheld.
func (m *FleetMember) FreezeCatalog(hit func()) (thaw func()) {
	thawed := make(chan struct{})
	remove := m.YDBLink.Intercept(func(ctx context.Context, path string, msg any) error {
		if read, ok := msg.(*Ydb_Topic.StreamReadMessage_FromServer); !ok || path != CatalogTopic || read.GetReadResponse() == nil {
			return nil
		}
		hit()
		select {
		case <-thawed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return sync.OnceFunc(func() {
		remove()
		close(thawed)
	})
}

// CutCatalog fails the gateway's sessions on the catalog's topic until mend is called.
func (m *FleetMember) CutCatalog() (mend func()) {
	return m.YDBLink.Intercept(func(_ context.Context, path string, _ any) error {
		if path == CatalogTopic {
			return ErrLinkCut
		}
		return nil
	})
}

// Sleep sleeps in virtual time. It returns false if ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
