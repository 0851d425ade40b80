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
	return &Request{start: time.Now(), caller: contextOf(h)}
}

// AddWait records a completed wait.
func (r *Request) AddWait(w Wait) {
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
