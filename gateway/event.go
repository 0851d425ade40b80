package gateway

import (
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"sqsgate/gateway/wire"
	"sqsgate/internal/tracing"
)

// event is what is known of one request when it is over. It becomes one log
// line: at debug level, or as a warning for a server error that unserved does not report.
type event struct {
	start     time.Time
	requestID string
	format    wire.Format
	action    string // "" when it is none of the table
	queue     string
	principal string // of the signature; "" without authentication, or while it is not known
	target    string // for the audit log: the queue that was asked for, which may not exist
	change    any    // for the audit log: the decoded request of an action that changes the catalog
	status    int
	code      string // of the error; "" = success
	cause     error
	unsent    error // the answer could not be written
	written   int   // bytes of it that were, if not all
	bytesIn   int
	bytesOut  int
	messages  int // sent, received, deleted or changed

	trace *tracing.Request // nil if tracing is off
}

func (s *Server) finish(r *http.Request, e *event) {
	took := s.opts.Now().Sub(e.start)
	s.metrics.observe(e, took)
	if s.opts.Audit != nil {
		s.auditRequest(r, e)
	}
	if e.trace != nil {
		s.finishTrace(e)
	}
	level := slog.LevelDebug
	reported := s.unserved.observe(r.Context(), e, e.start.Add(took))
	if e.status >= http.StatusInternalServerError && r.Context().Err() == nil && !reported {
		level = slog.LevelWarn
	}
	if !s.opts.Logger.Enabled(r.Context(), level) {
		return
	}
	refused := int64(0)
	if errors.Is(e.cause, errOverload) {
		if refused = s.overload.count(e.start); refused == 0 {
			return
		}
	}
	attrs := []slog.Attr{
		slog.String("request_id", e.requestID),
		slog.String("action", e.action),
		slog.String("protocol", protocolName(e.format)),
		slog.String("queue", clipName(e.queue)),
		slog.Int("status", e.status),
		slog.Duration("took", took),
		slog.Int("bytes_in", e.bytesIn),
		slog.Int("bytes_out", e.bytesOut),
		slog.Int("messages", e.messages),
	}
	if refused > 0 {
		attrs = append(attrs, slog.Int64("refused", refused))
	}
	if e.principal != "" {
		attrs = append(attrs, slog.String("principal", e.principal))
	}
	if e.code != "" {
		attrs = append(attrs, slog.String("code", e.code))
	}
	// The causes of client errors repeat what the client sent.
	if e.cause != nil && e.status >= http.StatusInternalServerError {
		attrs = append(attrs, slog.Any("cause", e.cause))
	}
	if e.unsent != nil {
		attrs = append(attrs, slog.Any("unsent", e.unsent))
	}
	if r.Context().Err() != nil {
		attrs = append(attrs, slog.Bool("client_gone", true))
	}
	s.opts.Logger.LogAttrs(r.Context(), level, "request", attrs...)
}

func protocolName(f wire.Format) string {
	if f == wire.JSON {
		return "json"
	}
	return "query"
}

// overload counts requests that are refused because there are too many, which are logged
// once a second.
type overload struct {
	mu      sync.Mutex
	since   time.Time // of the last line
	refused int64     // since then
}

// count returns how many were refused since the last line, if it is time for another.
func (o *overload) count(now time.Time) int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refused++
	if now.Sub(o.since) < time.Second {
		return 0
	}
	n := o.refused
	o.since, o.refused = now, 0
	return n
}

// maxLoggedName bounds a queue's name in the log, in bytes: a request may name a queue
// that cannot exist.
const maxLoggedName = 256

func clipName(name string) string {
	if len(name) > maxLoggedName {
		return name[:maxLoggedName] + "..."
	}
	return name
}
