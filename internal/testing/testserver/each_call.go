package testserver

import (
	"fmt"
	"sync"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd"
)

// maxCalls bounds the calls of the step that FailEachCall tests.
const maxCalls = 100

// FailEachCall runs a test once for each call that one of its steps makes, and for each way in which a call can fail.
// The test starts its own server, and passes the step to [CallFault.During]. In the last run, no call fails.
func FailEachCall(t *testing.T, test func(t *testing.T, fault *CallFault)) {
	t.Helper()
	for _, way := range []failure{
		{status: Ydb.StatusIds_UNAVAILABLE, lasting: true}, // A retry would hide a single failure.
		{status: Ydb.StatusIds_UNAUTHORIZED},
		{status: Ydb.StatusIds_SCHEME_ERROR}, // YDB also says "not found" for a failed lookup or a missing right.
	} {
		failEachCallIn(t, way, test)
	}
}

func failEachCallIn(t *testing.T, way failure, test func(t *testing.T, fault *CallFault)) {
	t.Helper()
	for number := 1; number <= maxCalls; number++ {
		fault := &CallFault{failure: way, number: number}
		selected := false // by the flag -run
		t.Run(fmt.Sprint(way.status, " at call ", number), func(t *testing.T) {
			selected = true
			test(t, fault)
		})

		if selected && !fault.Hit() {
			return
		}
		if selected && number == maxCalls {
			t.Fatalf("the step makes %d calls or more", maxCalls)
		}
	}
}

// failure is a way in which a call fails.
type failure struct {
	status  Ydb.StatusIds_StatusCode
	lasting bool // the step's later calls with the same method and path fail too
}

// CallFault fails one call of a step. A call is a unary request, the start of a session, a write or a commit.
type CallFault struct {
	failure
	number int

	mu     sync.Mutex
	calls  int
	failed string // the method and the path
}

// During runs the step with the fault.
func (f *CallFault) During(t testing.TB, c *topicd.Control, step func()) {
	t.Helper()
	defer c.Intercept(f.intercept)()
	step()

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.calls == 0 {
		t.Error("the step has made no call")
	}
	t.Logf("the failed call is %q", f.failed)
}

// Hit reports whether a call has failed.
func (f *CallFault) Hit() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.failed != ""
}

func (f *CallFault) intercept(p topicd.Passing) topicd.Fault {
	if !isCall(p) {
		return topicd.Fault{}
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls++
	call := p.Method + " " + p.Path
	repeated := f.lasting && call == f.failed
	if f.calls != f.number && !repeated {
		return topicd.Fault{}
	}

	f.failed = call
	return topicd.Fault{Status: f.status}
}

func isCall(p topicd.Passing) bool {
	if m, reads := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); reads {
		return m.GetInitRequest() != nil || m.GetCommitOffsetRequest() != nil
	}
	return p.Direction == topicd.FromClient
}
