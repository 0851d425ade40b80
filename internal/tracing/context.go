package tracing

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// maxContextBytes bounds each field of a trace context. Longer values are ignored.
const maxContextBytes = 512

// Context is a trace context that a client supplied. The zero value means that there is none.
// It keeps no reference to the text that it was parsed from.
type Context struct {
	span trace.SpanContext
	// decided reports whether the sampled flag of span is the client's decision.
	decided bool
}

// ParseContext parses W3C trace context or, if that is missing or malformed, an AWS X-Ray header.
func ParseContext(traceparent, tracestate, xray string) Context {
	if c := parseW3C(traceparent, tracestate); c.span.IsValid() {
		return c
	}
	return parseXRay(xray)
}

func parseW3C(traceparent, tracestate string) Context {
	if traceparent == "" || len(traceparent) > maxContextBytes {
		return Context{}
	}
	if len(tracestate) > maxContextBytes {
		tracestate = ""
	}
	carrier := propagation.MapCarrier{"traceparent": traceparent, "tracestate": strings.Clone(tracestate)}
	span := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), carrier))
	return Context{span: span, decided: span.IsValid()}
}

// parseXRay parses "Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1".
// Load balancers send Root alone, which selects the trace but no parent and no sampling decision.
func parseXRay(header string) Context {
	if header == "" || len(header) > maxContextBytes {
		return Context{}
	}
	config := trace.SpanContextConfig{Remote: true}
	decided := false
	for field := range strings.SplitSeq(header, ";") {
		switch key, value, _ := strings.Cut(strings.TrimSpace(field), "="); key {
		case "Root":
			if len(value) == 35 && value[:2] == "1-" && value[10] == '-' {
				config.TraceID, _ = trace.TraceIDFromHex(strings.ToLower(value[2:10] + value[11:])) // zero if malformed
			}
		case "Parent":
			config.SpanID, _ = trace.SpanIDFromHex(strings.ToLower(value)) // zero if malformed
		case "Sampled":
			decided = value == "0" || value == "1"
			config.TraceFlags = config.TraceFlags.WithSampled(value == "1")
		}
	}
	if !config.TraceID.IsValid() {
		return Context{}
	}
	return Context{span: trace.NewSpanContext(config), decided: decided}
}
