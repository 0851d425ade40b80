package gateway

import (
	"cmp"
	"context"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/internal/tracing"
	"sqsgate/partition"
)

// slowLookup is the duration from which a queue lookup gets a span. Faster ones were served from memory.
const slowLookup = time.Millisecond

// traced returns ctx with the trace of the request attached, or ctx itself if tracing is off.
// Shared deadline contexts carry no values, so each request attaches its own trace.
func (c *call) traced(ctx context.Context) context.Context {
	if c.event.trace == nil {
		return ctx
	}
	return tracing.NewContext(ctx, c.event.trace)
}

// finishTrace hands a finished request to the tracer.
func (s *Server) finishTrace(e *event) {
	s.opts.Tracer.Finish(e.trace, tracing.Result{
		Action: e.action, Queue: cmp.Or(e.topic, e.queue), RequestID: e.requestID, Status: e.status, Error: e.code, Messages: e.messages,
	})
}

// traceMessage records a message and the trace context that its sender attached. It changes nothing in m.
func traceMessage(r *tracing.Request, id string, m *codec.Message) {
	var parent, state string
	for i := range m.Attributes {
		switch a := &m.Attributes[i]; a.Name {
		case "traceparent":
			parent = string(a.Value)
		case "tracestate":
			state = string(a.Value)
		}
	}
	r.AddMessage(id, tracing.ParseContext(parent, state, m.TraceHeader))
}

// traceSent records the messages of a send.
func (c *call) traceSent(out []outgoing) {
	if c.event.trace == nil {
		return
	}
	for i := range out {
		traceMessage(c.event.trace, out[i].result.MessageID, &out[i].message)
	}
}

// traceReceived records a message of a receive.
func (s *Server) traceReceived(ctx context.Context, id string, m *codec.Message) {
	if r := s.traceOf(ctx); r != nil {
		traceMessage(r, id, m)
	}
}

// traceOf returns the trace of the request that ctx belongs to, or nil.
func (s *Server) traceOf(ctx context.Context) *tracing.Request {
	if s.opts.Tracer == nil {
		return nil
	}
	return tracing.FromContext(ctx)
}

// waitSpan times one wait of a request. The zero value does nothing.
type waitSpan struct {
	trace *tracing.Request
	start time.Time
	peer  string
}

func (s *Server) startWait(ctx context.Context) waitSpan {
	r := s.traceOf(ctx)
	if r == nil {
		return waitSpan{}
	}
	return waitSpan{trace: r, start: time.Now()}
}

// end records the wait. Only the SQS code of err is kept, because its text may quote the request.
func (w waitSpan) end(component, operation string, err error) {
	if w.trace == nil {
		return
	}
	wait := tracing.Wait{Component: component, Operation: operation, Start: w.start, End: time.Now(), Peer: w.peer}
	if err != nil {
		wait.Error = waitErrorType(err)
	}
	w.trace.AddWait(wait)
}

// endLookup records a queue lookup if it had to wait.
func (w waitSpan) endLookup(err error) {
	if w.trace != nil && time.Since(w.start) >= slowLookup {
		w.end("catalog", "lookup", err)
	}
}

// endWrite records a write to a topic, with the first error of its messages.
func (w waitSpan) endWrite(results []partition.Result) {
	if w.trace == nil {
		return
	}
	var err error
	for i := range results {
		err = cmp.Or(err, results[i].Err)
	}
	w.end("topic", "write", err)
}

// endOperation records an operation of the shared consumer, with its first error.
func (w waitSpan) endOperation(component string, op *operation, o *outcome) {
	if w.trace == nil {
		return
	}
	err := cmp.Or(o.err, cmp.Or(o.errs...))
	for i := range op.out {
		err = cmp.Or(err, op.out[i].err)
	}
	w.end(component, op.kind.String(), err)
}

// endForward records an operation that was routed to the home of its queue, including retries.
func (s *Server) endForward(w waitSpan, q *queue, op *operation, o *outcome) {
	if w.trace != nil {
		w.peer = s.opts.Homes.Home(q.key)
		w.endOperation("peer", op, o)
	}
}

// waitErrorType returns the SQS code of err. The actions translate some errors themselves, so one
// that has no code here need not be an internal failure: it gets OpenTelemetry's fallback value.
func waitErrorType(err error) string {
	if e := outward(handleError(err, "", 0)); e.Kind != api.InternalFailure {
		return faultOf(e.Kind).Code
	}
	return "_OTHER"
}
