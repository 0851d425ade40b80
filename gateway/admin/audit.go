package admin

import (
	"net/http"
	"strconv"

	"sqsgate/gateway/peer"
	"sqsgate/internal/audit"
)

// AuditEvent returns a record that identifies the client of a request to the admin port.
func AuditEvent(r *http.Request) audit.Event {
	e := audit.FromRequest("admin", r)
	if a, ok := r.Context().Value(accessKey{}).(*access); ok {
		if client, ok := peer.ForwardedFor(r, a.opts.Forwarders); ok {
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

// serveAudited serves a request whose method can change something, and records its outcome.
func (a *access) serveAudited(w http.ResponseWriter, r *http.Request) {
	recorder := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
	a.next.ServeHTTP(recorder, r)
	e := auditEvent(r, audit.Success, "")
	if recorder.status >= http.StatusBadRequest {
		e.Outcome, e.Reason = audit.Failure, "status "+strconv.Itoa(recorder.status)
	}
	if recorder.status == http.StatusUnauthorized || recorder.status == http.StatusForbidden {
		e.Outcome = audit.Denied
	}
	if a.needsToken && r.URL.Path != healthPath && r.URL.Path != readyPath { // The probes check no token.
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
