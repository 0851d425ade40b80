package admin

import (
	"context"
	"net/http"
	"strconv"

	"sqsgate/internal/audit"
	"sqsgate/internal/connlimit"
)

// AuditEvent returns a record that identifies the client of a request to the admin port.
func AuditEvent(r *http.Request) audit.Event {
	e := audit.FromRequest("admin", r)
	if a, ok := r.Context().Value(accessKey{}).(*access); ok {
		if client, ok := connlimit.ForwardedFor(r, a.opts.Forwarders); ok {
			e.ForwardedFor = client.String()
		}
	}
	return e
}

// auditEvent describes a request. The query is left out, because a client may put a token there.
func auditEvent(r *http.Request, outcome audit.Outcome, reason string) audit.Event {
	e := AuditEvent(r)
	e.Action = r.Method
	e.Resource = r.URL.Path
	e.Outcome = outcome
	e.Reason = reason
	return e
}

// recordedKey is the context key of a *bool that tells serveAudited whether the handler has written its own audit
// record.
type recordedKey struct{}

// record writes the audit record of a request, which replaces the generic record that serveAudited would write.
func (o *Options) record(r *http.Request, e audit.Event) {
	if recorded, ok := r.Context().Value(recordedKey{}).(*bool); ok {
		*recorded = true
	}
	o.Audit.Record(e)
}

// serveAudited serves a request whose method can change something, and records its outcome unless the
// handler has done so.
func (a *access) serveAudited(w http.ResponseWriter, r *http.Request) {
	recorder := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
	var recorded bool
	a.next.ServeHTTP(recorder, r.WithContext(context.WithValue(r.Context(), recordedKey{}, &recorded)))
	if recorded {
		return
	}
	e := auditEvent(r, audit.Success, "")
	if recorder.status >= http.StatusBadRequest {
		e.Outcome, e.Reason = audit.Failure, "status "+strconv.Itoa(recorder.status)
	}
	if recorder.status == http.StatusUnauthorized || recorder.status == http.StatusForbidden {
		e.Outcome = audit.Denied
	}
	if a.needsToken && !isProbe(r) { // The health endpoints check no token.
		e.Principal = "admin-token"
	}
	a.audit.Record(e)
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (s *statusRecorder) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap serves http.ResponseController.
func (s *statusRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }
