package request

import (
	"context"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/tracing"
)

// slowLookup is the duration from which a queue lookup gets a span. Faster ones were served from memory.
const slowLookup = time.Millisecond

// Traced returns ctx with the trace of the request attached, or ctx itself if tracing is off.
// Shared deadline contexts carry no values, so each request attaches its own trace.
func (c *Call) Traced(ctx context.Context) context.Context {
	if c.Event.Trace == nil {
		return ctx
	}
	return tracing.NewContext(ctx, c.Event.Trace)
}

// TraceMessage records a message and the trace context that its sender attached. It changes nothing in m.
func (c *Call) TraceMessage(id string, m *codec.Message) {
	if c.Event.Trace == nil {
		return
	}
	var parent, state string
	for i := range m.Attributes {
		switch a := &m.Attributes[i]; a.Name {
		case "traceparent":
			parent = string(a.Value)
		case "tracestate":
			state = string(a.Value)
		}
	}
	c.Event.Trace.AddMessage(id, tracing.ParseContext(parent, state, m.TraceHeader))
}

// EndLookup records a queue lookup if it had to wait.
func EndLookup(wait tracing.Timer, err error) {
	if wait.Request != nil && time.Since(wait.Start) >= slowLookup {
		wait.End("catalog", "lookup", err)
	}
}
