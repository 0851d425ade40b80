package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"

	"sqsgate/gateway/browser"
	"sqsgate/internal/audit"
)

// access authenticates requests to the admin port.
type access struct {
	token       [sha256.Size]byte
	needsToken  bool // a token is required
	local       bool // the Host header must be a local name
	certificate bool // a client certificate is required
	audit       *audit.Log
	next        http.Handler
	opts        *Options
}

func newAccess(o *Options, next http.Handler) *access {
	return &access{
		token: sha256.Sum256([]byte(o.Token)), needsToken: o.Token != "", local: o.Local && o.Token == "" && !o.ClientCertificate,
		certificate: o.ClientCertificate, audit: o.Audit, next: next, opts: o,
	}
}

func (a *access) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	console := a.opts.Console != nil && isConsolePath(r.URL.Path)
	// Reject cross-site requests, and non-local host names, which may indicate DNS rebinding.
	if browser.CrossSite(r) && (!console || !followsLink(r)) || a.local && !browser.LocalHost(r.Host) {
		a.audit.Record(auditEvent(r, audit.Denied, "cross-site request or foreign host name"))
		http.Error(w, "cross-site requests and requests with a non-local Host header are rejected", http.StatusForbidden)
		return
	}
	probe := r.URL.Path == healthPath || r.URL.Path == readyPath
	if !probe && !a.hasCertificate(r) {
		a.audit.Record(auditEvent(r, audit.Denied, "missing client certificate"))
		http.Error(w, "a TLS client certificate is required", http.StatusForbidden)
		return
	}
	if console {
		a.serveConsole(w, r)
		return
	}
	if !probe && !a.hasToken(r) {
		a.audit.Record(auditEvent(r, audit.Denied, "missing or wrong token"))
		w.Header().Set("WWW-Authenticate", `Bearer realm="sqsgate"`)
		http.Error(w, "the admin token is missing or wrong: Authorization: Bearer <token>", http.StatusUnauthorized)
		return
	}
	if a.audit != nil && r.Method != http.MethodGet && r.Method != http.MethodHead {
		a.serveAudited(w, r)
		return
	}
	a.next.ServeHTTP(w, r)
}

// authenticated reports whether a request has all the credentials that the port requires.
func (a *access) authenticated(r *http.Request) bool { return a.hasCertificate(r) && a.hasToken(r) }

func (a *access) hasCertificate(r *http.Request) bool {
	return !a.certificate || r.TLS != nil && len(r.TLS.VerifiedChains) > 0
}

func (a *access) hasToken(r *http.Request) bool {
	if !a.needsToken {
		return true
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	// Compare digests, so that timing reveals nothing about the token.
	sum := sha256.Sum256([]byte(token))
	return subtle.ConstantTimeCompare(sum[:], a.token[:]) == 1
}
