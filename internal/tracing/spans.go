package tracing

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.40.0"
	"go.opentelemetry.io/otel/trace"
)

// Attributes that the semantic conventions do not define.
const (
	messageIDsKey = attribute.Key("sqsgate.message.ids")
	peerKey       = attribute.Key("sqsgate.peer")
)

// Result describes a finished request. No field may hold text that the client chose freely.
type Result struct {
	Action    string // empty if the request named no valid action
	Queue     string // empty unless the queue exists
	RequestID string
	Status    int    // HTTP status
	Error     string // SQS error code; empty on success
	Messages  int    // sent, received, deleted or changed
}

// Finish queues the spans of a request for export, if it is sampled. It never blocks.
func (t *Tracer) Finish(r *Request, res Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	parent := r.caller
	sendsOne := (res.Action == "SendMessage" || res.Action == "sns:Publish") && len(r.messages) == 1
	if !parent.span.HasTraceID() && sendsOne {
		parent = r.messages[0].context // Many instrumentations put their context only into the message.
	}
	if !t.sampled(parent, r.messages) || !t.exporter.reserve(1+len(r.waits)) {
		return
	}
	// The action and the queue may be slices of a large request, which queued spans must not keep alive.
	res.Action, res.Queue = strings.Clone(res.Action), strings.Clone(res.Queue)
	name := strings.TrimSpace(cmp.Or(res.Action, "SQS") + " " + res.Queue)
	ctx, span := t.tracer.Start(trace.ContextWithSpanContext(context.Background(), parent.span), name,
		trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(r.start),
		trace.WithAttributes(attributes(&res, r.messages)...), trace.WithLinks(links(r.messages)...))
	if res.Status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, res.Error)
	}
	for i := range r.waits {
		t.child(ctx, &r.waits[i])
	}
	span.End()
}

// sampled traces a request if one of its messages is traced, so that both ends of a link exist.
// Otherwise it follows the caller's decision or, without one, the sample ratio.
func (t *Tracer) sampled(parent Context, messages []message) bool {
	switch {
	case slices.ContainsFunc(messages, func(m message) bool { return m.context.span.IsSampled() }):
		return true
	case parent.decided:
		return parent.span.IsSampled()
	}
	return rand.Float64() < t.ratio
}

func (t *Tracer) child(ctx context.Context, w *Wait) {
	_, span := t.tracer.Start(ctx, w.Component+" "+w.Operation, trace.WithTimestamp(w.Start))
	if w.Peer != "" {
		span.SetAttributes(peerKey.String(w.Peer))
	}
	if w.Error != "" {
		span.SetAttributes(semconv.ErrorTypeKey.String(w.Error))
		span.SetStatus(codes.Error, w.Error)
	}
	span.End(trace.WithTimestamp(w.End))
}

func attributes(res *Result, messages []message) []attribute.KeyValue {
	system := semconv.MessagingSystemAWSSQS
	if strings.HasPrefix(res.Action, "sns:") {
		system = semconv.MessagingSystemAWSSNS
	}
	all := append(make([]attribute.KeyValue, 0, 9), system, semconv.AWSRequestID(res.RequestID), semconv.HTTPResponseStatusCode(res.Status))
	if res.Action != "" {
		all = append(all, semconv.MessagingOperationName(res.Action))
	}
	if res.Queue != "" {
		all = append(all, semconv.MessagingDestinationName(res.Queue))
	}
	if res.Error != "" {
		all = append(all, semconv.ErrorTypeKey.String(res.Error))
	}
	action, batch := strings.CutSuffix(res.Action, "Batch")
	switch action {
	case "SendMessage", "sns:Publish":
		all = append(all, semconv.MessagingOperationTypeSend)
	case "ReceiveMessage":
		all = append(all, semconv.MessagingOperationTypeReceive)
		batch = true
	case "DeleteMessage", "ChangeMessageVisibility":
		all = append(all, semconv.MessagingOperationTypeSettle)
	}
	if batch {
		all = append(all, semconv.MessagingBatchMessageCount(res.Messages))
	}
	ids := make([]string, 0, len(messages))
	for i := range messages {
		if id := messages[i].id; id != "" {
			ids = append(ids, id)
		}
	}
	switch {
	case len(ids) == 1:
		all = append(all, semconv.MessagingMessageID(ids[0]))
	case len(ids) > 1:
		all = append(all, messageIDsKey.StringSlice(ids))
	}
	return all
}

// links returns a link to the context of each message that has one.
func links(messages []message) (all []trace.Link) {
	for i := range messages {
		m := &messages[i]
		if !m.context.span.HasTraceID() {
			continue
		}
		link := trace.Link{SpanContext: m.context.span}
		if m.id != "" {
			link.Attributes = []attribute.KeyValue{semconv.MessagingMessageID(m.id)}
		}
		all = append(all, link)
	}
	return all
}
