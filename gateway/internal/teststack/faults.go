package teststack

import (
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// Failing returns an interceptor that fails the calls whose method and path have the given prefixes.
func Failing(method, path string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) (f topicd.Fault) {
		if strings.HasPrefix(p.Method, method) && strings.HasPrefix(p.Path, path) {
			f.Status = Ydb.StatusIds_UNAVAILABLE
		}
		return f
	}
}

// Impatient shortens the retries of requests that are meant to fail.
func Impatient(o *gateway.Options) { o.RequestTimeout = time.Second }

// Attempt calls an action and returns the outcome. A status other than 200 or the allowed one fails the test.
func (s *Stack) Attempt(action string, params object, allowed ...int) bool {
	s.T.Helper()
	got, err := s.Send(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status == http.StatusOK {
		return true
	}
	for _, status := range allowed {
		if got.Status == status {
			return false
		}
	}
	s.T.Errorf("%s is answered %d %s", action, got.Status, got.Body)
	return false
}

const (
	// SimOverdue is how long a gateway may keep a call open that gets no response, unless a quota can explain that.
	SimOverdue = 15 * time.Second
	// SimRounds is how often a seed injects a fault that does not hit.
	SimRounds = 8

	SimStateRoot = "/local/sqsgate"
	SimCatalog   = SimStateRoot + "/catalog"
)

// DropAcks loses the acknowledgements of the writes to a topic.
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

// RejectSessions makes write sessions to a queue fail while they open.
func (s *Stack) RejectSessions(queue string) (restore func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/"+queue {
			return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
		}
		return topicd.Fault{}
	})
}
