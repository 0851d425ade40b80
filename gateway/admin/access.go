package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"

	"sqsgate/gateway/browser"
	"sqsgate/internal/audit"
)

// access decides which requests may see what the port shows.
type access struct {
	token       [sha256.Size]byte
	asked       bool // for the token
	local       bool // a request has to name this machine
	certificate bool // a client certificate is required
	audit       *audit.Log
	next        http.Handler
}

func newAccess(o Options, next http.Handler) *access {
	return &access{
		token: sha256.Sum256([]byte(o.Token)), asked: o.Token != "", local: o.Local && o.Token == "" && !o.ClientCertificate,
		certificate: o.ClientCertificate, audit: o.Audit, next: next,
	}
}

func (a *access) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// No page of another site has business here, and none gets it by a name of its own.
	if browser.CrossSite(r) || a.local && !browser.LocalHost(r.Host) {
		a.audit.Record(auditEvent(r, audit.Denied, "cross-site request or foreign host name"))
		http.Error(w, "requests of web pages of other sites, and under names of other machines, are refused", http.StatusForbidden)
		return
	}
	probe := r.URL.Path == healthPath || r.URL.Path == readyPath
	if !probe && !a.hasCertificate(r) {
		a.audit.Record(auditEvent(r, audit.Denied, "missing client certificate"))
		http.Error(w, "a TLS client certificate is required", http.StatusForbidden)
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

// known reports whether a request has all the credentials that the port requires.
func (a *access) known(r *http.Request) bool { return a.hasCertificate(r) && a.hasToken(r) }

func (a *access) hasCertificate(r *http.Request) bool {
	return !a.certificate || r.TLS != nil && len(r.TLS.VerifiedChains) > 0
}

func (a *access) hasToken(r *http.Request) bool {
	if !a.asked {
		return true
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	// Of sums, so that the time does not tell how much of it is right.
	sum := sha256.Sum256([]byte(token))
	return subtle.ConstantTimeCompare(sum[:], a.token[:]) == 1
}
