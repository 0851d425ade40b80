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
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/audit"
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
	o = o.withDefaults()
	g := &Guard{
		opts: &o, names: broker.Names{Region: o.Region, Account: o.Account}, waitContext: waitContext,
		Policies: NewPolicies(o), granted: map[grantKey]verdict{},
	}
	g.Policies.callers = g.Callers
	g.decisions = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_policy_decisions_total",
		Help: "Decisions of policies, by kind: request, or delivery for SNS. The effect is deny, or allow if a policy allows more than the access key's rights. " +
			"The mode is the value of --auth-policies; in the mode audit, a decision is counted but not applied. See docs/policies.md#enforce-policies.",
	}, []string{"mode", "kind", "effect"})
	if o.Policies != ModeOff { // export the counters at zero, so that an alert sees their first increase
		g.decisions.WithLabelValues(o.Policies, "request", "allow")
		g.decisions.WithLabelValues(o.Policies, "request", "deny")
		g.decisions.WithLabelValues(o.Policies, "delivery", "deny")
	}
	return g
}

// applies reports whether policies are evaluated for a call.
func (g *Guard) applies(c *Request) bool {
	return g.opts.Policies != ModeOff && !c.principal().isPrivileged()
}

// evaluatesAllows reports whether policies are evaluated even for a call that the access key does not allow.
func (g *Guard) evaluatesAllows(c *Request) bool { return g.applies(c) && g.opts.Policies != ModeDeny }

// MayDenySends reports whether an enforced policy may keep the caller from sending to some queue.
func (g *Guard) MayDenySends(c *Request) bool {
	if c.isFromNobody() {
		return true
	}
	if !g.applies(c) || g.opts.Policies != ModeDeny {
		return g.applies(c) && g.opts.enforcesPolicies()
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

// Delivery decides whether an SNS topic may deliver to a queue. SNS has no access key, so the
// queue's policy must allow it, except in the mode "deny".
//
// The other queues on the same YDB topic need no Allow, because only an administrator of that topic can have set this
// queue's policy. If each queue needed an Allow, adding a consumer would make SNS drop the messages for all queues of
// the topic.
func (g *Guard) Delivery(topicARN string, q *catalog.Queue) fanout.Access {
	if g.opts.Policies == ModeOff {
		return fanout.Access{}
	}
	covered := coversNothing
	if g.opts.Policies == ModeDeny {
		covered = coversAll
	}
	v := g.decide(&policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Time: g.opts.Now(), Secure: true,
	}, q, covered, oneResource)
	if v.allowed {
		// Enforced makes each batch wait for the catalog, which must not slow down queues that merely could get a Deny.
		return fanout.Access{Enforced: g.opts.Policies == ModeEnforce}
	}
	queue := q.Name
	return fanout.Access{Enforced: g.opts.enforcesPolicies(), Denial: errors.New(v.reason), Report: func() {
		if g.report("delivery", v) && g.opts.enforcesPolicies() {
			g.opts.Audit.Record(audit.Event{Action: "SendMessage", Outcome: audit.Denied, Resource: queue, Principal: topicARN, Policy: v.reason})
		}
	}}
}

// report counts a decision that a policy has changed, or would change if it were enforced. It also logs a warning,
// unless the decision is an enforced Allow or was logged recently.
func (g *Guard) report(kind string, v verdict) (logged bool) {
	effect := "deny"
	if v.allowed {
		effect = "allow"
	}
	g.decisions.WithLabelValues(g.opts.Policies, kind, effect).Inc()
	if (v.allowed && g.opts.enforcesPolicies()) || !g.logged.ShouldLog(errors.New(v.reason)) {
		return false
	}
	log := g.opts.Logger.With(slog.String("kind", kind), slog.String("effect", effect), slog.String("reason", v.reason))
	if g.opts.enforcesPolicies() {
		log.Warn("policy denies access")
	} else {
		log.Warn("policy would change the decision if it were enforced")
	}
	return true
}
