package auth

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/repeats"
)

// maxGrants bounds the cache of allowed requests, Guard.granted.
const maxGrants = 8192

// Guard decides on access from the caller's access key and, according to Options.Policies, from the policies
// of queues and SNS topics. See ADR 47.
type Guard struct {
	Policies *Policies

	opts        *Options
	names       broker.Names
	waitContext func() context.Context
	callers     atomic.Pointer[Callers] // nil without authentication
	decisions   *prometheus.CounterVec
	logged      repeats.Line
	enforcement string // caches Policies.Enforcement
	preview     *Guard // nil except in the mode "audit"; see preview.go

	mu      sync.RWMutex
	granted map[grantKey]verdict // caches recently allowed requests
}

// grantKey identifies a cached decision to allow a request. It includes the access key, because two keys of one
// principal can have different permissions on the other queues of a YDB topic.
type grantKey struct {
	decisionKey
	caller Principal
}

// NewGuard returns a Guard that has no access keys yet; see SetKeys. waitContext returns the context that bounds a wait
// for the catalog.
func NewGuard(o Options, waitContext func() context.Context) *Guard {
	g := newGuard(NewPolicies(o), waitContext)
	g.Policies.callers = g.Callers
	g.enforcement = g.Policies.Enforcement()
	g.decisions = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_policy_decisions_total",
		Help: "Decisions of policies, by kind: request, or delivery for SNS. The effect is deny, or allow if a policy allows more than the access key's rights. " +
			"The mode is the value of --auth-policies. With audit, the applied decisions have the mode deny, and those that enforce would change have the mode audit. " +
			"See docs/policies.md#enforce-policies.",
	}, []string{"mode", "kind", "effect"})

	if g.opts.enforcesPolicies() {
		g.exportZeros(g.opts.Policies)
	}
	if g.Policies.preview != nil {
		g.preview = newGuard(g.Policies.preview, waitContext)
		g.exportZeros(ModeAudit)
	}
	return g
}

func newGuard(p *Policies, waitContext func() context.Context) *Guard {
	return &Guard{
		Policies: p, opts: p.opts, names: broker.Names{Region: p.opts.Region, Account: p.opts.Account},
		waitContext: waitContext, granted: map[grantKey]verdict{},
	}
}

// exportZeros exports the counters of a mode, so that an alert sees their first increase.
func (g *Guard) exportZeros(mode string) {
	g.decisions.WithLabelValues(mode, "request", "allow")
	g.decisions.WithLabelValues(mode, "request", "deny")
	g.decisions.WithLabelValues(mode, "delivery", "deny")
}

// applies reports whether policies are evaluated for a call.
func (g *Guard) applies(c *Request) bool {
	return g.opts.enforcesPolicies() && !c.principal().isPrivileged()
}

// appliesAllows reports whether a policy can allow a call that the access key does not allow.
func (g *Guard) appliesAllows(c *Request) bool { return g.applies(c) && g.opts.Policies == ModeEnforce }

// evaluatesAllows reports whether policies are evaluated, if only for the preview, for a call that the access key does
// not allow.
func (g *Guard) evaluatesAllows(c *Request) bool {
	return g.appliesAllows(c) || (g.applies(c) && g.preview != nil)
}

// MayDenySends reports whether an enforced policy may keep the caller from sending to some queue.
func (g *Guard) MayDenySends(c *Request) bool {
	switch {
	case c.isFromNobody(), g.appliesAllows(c):
		return true
	case !g.applies(c):
		return false
	}

	queues := g.opts.Catalog.Entries("", "", math.MaxInt)
	return slices.ContainsFunc(queues, func(q catalog.Queue) bool { return g.deniesSend(g.sendBy(c), &q) })
}

// sendBy returns the request with which a caller would send a message.
func (g *Guard) sendBy(c *Request) *policy.Request {
	key := decisionKey{action: "SendMessage", user: c.Sender()}
	key.client, key.secure = g.opts.clientOf(c.HTTP)
	return g.requestOf(c, &key)
}

// DeniesSendTo reports whether a Deny keeps the caller from sending to q.
func (g *Guard) DeniesSendTo(c *Request, q *catalog.Queue) bool {
	return c.isFromNobody() || g.deniesSend(g.sendBy(c), q)
}

// deniesSend reports whether a Deny applies to a request that sends to q.
func (g *Guard) deniesSend(r *policy.Request, q *catalog.Queue) bool {
	return g.explicitDenial(r, q, oneResource) != ""
}

// report counts a decision that a policy has changed. It logs a denial, unless that was logged recently.
func (g *Guard) report(kind string, v verdict) (logged bool) {
	g.decisions.WithLabelValues(g.opts.Policies, kind, v.effect()).Inc()
	if v.allowed || !g.logged.ShouldLog(errors.New(v.reason)) {
		return false
	}
	g.opts.Logger.Warn("policy denies access", slog.String("kind", kind), slog.String("effect", v.effect()), slog.String("reason", v.reason))
	return true
}

// AreApplied reports whether policies can deny anything, which they can in every mode but "off".
func (p *Policies) AreApplied() bool { return p.opts.Policies != ModeOff }
