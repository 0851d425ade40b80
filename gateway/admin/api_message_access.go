package admin

import (
	"errors"
	"net/http"
	"slices"

	"sqsgate/gateway/browser"
	"sqsgate/internal/audit"
)

var errTokenNotSet = errors.New("an admin token is required unless the admin port listens on loopback and is " +
	"called directly; " + setToken)

// noTokenReason is the audit log's reason for a request that needs a token while the gateway has none.
const noTokenReason = "no admin token is configured"

// requireTokenBeyondLoopback protects message bodies and the console when no admin token is configured. It rejects and
// audits any request that may come from another machine.
//
// The listener's address decides, not the client's: a sidecar or a port mapping makes remote
// clients look local.
func (o *Options) requireTokenBeyondLoopback(r *http.Request) error {
	direct := o.Local && browser.LocalHost(r.Host) && !proxied(r)
	if o.Token != "" || direct {
		return nil
	}
	o.record(r, auditEvent(r, audit.Denied, noTokenReason))
	return errTokenNotSet
}

// proxied reports whether a request has a header that a reverse proxy adds.
func proxied(r *http.Request) bool {
	added := []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}
	return slices.ContainsFunc(added, func(name string) bool { return r.Header[name] != nil })
}

// queueEvent returns the audit record of an admitted request for the messages of a queue, without
// its action and outcome.
func (o *Options) queueEvent(r *http.Request, queue string) audit.Event {
	e := AuditEvent(r)
	e.Resource = queue
	if o.Token != "" {
		e.Principal = "admin-token"
	}
	return e
}
