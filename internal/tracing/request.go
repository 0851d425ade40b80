package tracing

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// maxWaits bounds the child spans of a request, which may retry until its deadline.
	maxWaits = 32
	// maxIDBytes bounds a message ID, which a Topic API writer can choose.
	maxIDBytes = 128
)

// Request collects what is known about one request until Tracer.Finish. It is safe for concurrent use.
type Request struct {
	// ErrorCode returns the code under which the API reports an error. Timer.End requires it.
	ErrorCode func(error) string

	start  time.Time
	caller Context

	mu       sync.Mutex
	waits    []Wait
	messages []message
}

// Wait is a period in which a request waited for another component. It becomes a child span.
type Wait struct {
	// Component and Operation form the span name, such as "topic write".
	Component, Operation string
	Start, End           time.Time
	Peer                 string // name of the gateway that was waited for, if any
	Error                string // SQS error code; empty on success
}

type message struct {
	id      string
	context Context
}

// Begin starts recording a request that has the given HTTP headers.
func Begin(h http.Header) *Request {
	return &Request{start: time.Now(), caller: ParseContext(h.Get("Traceparent"), h.Get("Tracestate"), h.Get("X-Amzn-Trace-Id"))}
}

// addWait records a completed wait.
func (r *Request) addWait(w Wait) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waits) < maxWaits {
		r.waits = append(r.waits, w)
	}
}

// AddMessage records a message that was sent or received, and the context that it carries.
// The ID is empty if the send failed.
func (r *Request) AddMessage(id string, c Context) {
	// Invalid UTF-8 would fail the export of the whole batch.
	id = strings.Clone(strings.ToValidUTF8(id[:min(len(id), maxIDBytes)], "?"))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages = append(r.messages, message{id: id, context: c})
}

type requestKey struct{}

// NewContext returns a copy of ctx that carries r.
func NewContext(ctx context.Context, r *Request) context.Context {
	return context.WithValue(ctx, requestKey{}, r)
}

// FromContext returns the Request that ctx carries, or nil.
func FromContext(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return r
}

// Timer times one wait of a request. Without a Request it does nothing.
type Timer struct {
	Request *Request
	Start   time.Time
	Peer    string
}

// StartWait starts to time a wait of the request that ctx carries. A nil Tracer does not search ctx.
func (t *Tracer) StartWait(ctx context.Context) Timer {
	if t == nil {
		return Timer{}
	}
	return Timer{Request: FromContext(ctx), Start: time.Now()}
}

// End records the wait. Only the code of err is kept, because its text may quote the request.
func (t *Timer) End(component, operation string, err error) {
	if t.Request == nil {
		return
	}
	wait := Wait{Component: component, Operation: operation, Start: t.Start, End: time.Now(), Peer: t.Peer}
	if err != nil {
		wait.Error = t.Request.ErrorCode(err)
	}
	t.Request.addWait(wait)
}
