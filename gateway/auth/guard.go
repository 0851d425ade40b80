package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/audit"
	"sqsgate/internal/repeats"
	"sqsgate/internal/sns/entry"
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
	granted map[grantKey]string // caches recently allowed requests, with the reason for each
}

// grantKey identifies a cached decision to allow a request. It includes the access key, because two keys of one
// principal can have different permissions on the other queues of a YDB topic.
type grantKey struct {
	decisionKey
	caller sigv4.Identity
}

// NewGuard returns a Guard that has no access keys yet; see SetKeys. waitContext returns the context that bounds a wait
// for the catalog.
func NewGuard(o Options, waitContext func() context.Context) *Guard {
	o = o.withDefaults()
	g := &Guard{
		opts: &o, names: broker.Names{Region: o.Region, Account: o.Account}, waitContext: waitContext,
		Policies: NewPolicies(o), granted: map[grantKey]string{},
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

// applies reports whether policies are evaluated for a call. Policies never apply to the operator's own calls through
// the console or the configuration, which can therefore repair any policy.
func (g *Guard) applies(c *Request) bool { return c != nil && c.Public && g.opts.Policies != ModeOff }

// evaluatesAllows reports whether policies are evaluated even for a call that the access key does not allow.
func (g *Guard) evaluatesAllows(c *Request) bool { return g.applies(c) && g.opts.Policies != ModeDeny }

// MayDenySends reports whether an enforced policy may keep the caller from sending to some queue.
func (g *Guard) MayDenySends(c *Request) bool {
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
func (g *Guard) DeniesSendTo(c *Request, q *catalog.Queue) bool { return g.deniesSend(g.sendBy(c), q) }

// deniesSend reports whether a Deny applies to a request that sends to q.
func (g *Guard) deniesSend(r *policy.Request, q *catalog.Queue) bool {
	allowed, _ := g.decide(r, q, true, false)
	return !allowed
}

// decideCached reports whether the policies and the caller's access key together grant the permission d. It caches
// positive decisions, so that a busy queue's policy is evaluated once a second.
func (g *Guard) decideCached(c *Request, d *demand, keyAllowsResource bool) (allowed bool, reason string, err error) {
	key := grantKey{decisionKey: decisionKey{
		action: d.action, name: d.name, source: d.source, user: c.Sender(), own: keyAllowsResource,
		second: c.Start.Unix(), position: g.opts.Catalog.Position(),
	}}
	key.client, key.secure = g.opts.clientOf(c.HTTP)
	if c.Caller != nil {
		key.caller = *c.Caller
	}
	g.mu.RLock()
	reason, allowed = g.granted[key]
	g.mu.RUnlock()
	if allowed && c.Change == nil {
		return true, reason, nil
	}
	q, err := g.entryFor(c, d)
	if err != nil {
		return false, "", err
	}
	r := g.requestOf(c, &key.decisionKey)
	if d.endpoint != "" {
		r.Protocol = api.Service
		r.Endpoint = g.names.ARN(d.endpoint)
	}
	allowed, reason, err = g.decideCall(c, r, &q, keyAllowsResource, d.wholeTopic)
	if err != nil {
		return false, "", err
	}
	if exists := q.Topic != ""; allowed && exists && c.Change == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.granted) == maxGrants {
			clear(g.granted)
		}
		// The strings may point into a request body, which the cache must not keep in memory.
		key.action = strings.Clone(key.action)
		key.name = strings.Clone(key.name)
		g.granted[key] = reason
	}
	return allowed, reason, nil
}

// DeferCatchUp sets c.Unseen to a queue's name if the mode is "deny" and this gateway does not know the queue. Otherwise
// it clears the field. Checks of that queue then do not catch up with the catalog, so the caller must do so itself,
// and repeat the check.
func (g *Guard) DeferCatchUp(c *Request, name string) {
	c.Unseen = ""
	if g.opts.Policies == ModeDeny && g.applies(c) {
		if _, known := g.opts.Catalog.Cached(name); !known {
			c.Unseen = name
		}
	}
}

// entryFor returns the queue or SNS topic of a demand. It does not catch up with the catalog if the action does.
func (g *Guard) entryFor(c *Request, d *demand) (catalog.Queue, error) {
	if d.onTopic() || c.Unseen == "" || d.name != c.Unseen {
		return g.entry(d.name, d.onTopic())
	}

	q, _ := g.opts.Catalog.Cached(d.name)
	q.Name = cmp.Or(q.Name, g.Canonical(d.name))
	return q, nil
}

// entry returns a queue or SNS topic from the catalog, even if another gateway has only just created it. If it does not
// exist, only Name is set. Unlike Catalog.Get, entry never registers an existing YDB topic as a queue, because the
// caller may lack permission for that.
func (g *Guard) entry(name string, isTopic bool) (catalog.Queue, error) {
	ctx := g.waitContext()
	queues := g.opts.Catalog
	if isTopic {
		q, err := queues.SNS().Get(ctx, entry.Topic(name))
		q.Name = entry.Topic(name)
		if errors.Is(err, catalog.ErrNotFound) {
			return q, nil
		}
		return q, err
	}
	err := queues.Await(ctx)
	q, known := queues.Cached(name)
	if err == nil && !known {
		err = queues.SNS().CatchUp(ctx)
		q, _ = queues.Cached(name)
	}
	q.Name = cmp.Or(q.Name, g.Canonical(name))
	return q, err
}

// decideCall is like decide, but for a write it also requires permission on the other queues and SNS topics
// that share the YDB topic.
func (g *Guard) decideCall(c *Request, r *policy.Request, q *catalog.Queue, keyAllowsResource, wholeTopic bool) (bool, string, error) {
	allowed, reason := g.decide(r, q, keyAllowsResource, wholeTopic)
	if !allowed {
		return false, reason, nil
	}

	allowed, othersReason, err := g.grantedByOthers(c, r, q)
	return allowed, cmp.Or(othersReason, reason), err
}

// decide evaluates the policies for a request on the queue or SNS topic q. keyAllowsResource says that the caller's
// access key allows the action on q itself. The reason is empty if the request is allowed without the help of a policy.
func (g *Guard) decide(r *policy.Request, q *catalog.Queue, keyAllowsResource, wholeTopic bool) (allowed bool, reason string) {
	p := g.Policies.policyFor(r, q)
	if s := p.Denies(r); s != nil {
		return false, explain(r, s.Name, "denies")
	}
	if denial := g.deniedByOthers(r, q, wholeTopic); denial != "" {
		return false, denial
	}
	if !keyAllowsResource {
		s := p.Allows(r)
		if s == nil || r.Action == "sqs:CreateQueue" || r.Action == "sns:CreateTopic" {
			return false, explain(r, "no statement", "allows")
		}
		reason = explain(r, s.Name, "allows")
	}
	return true, reason
}

// explain formats the reason for a policy decision.
func explain(r *policy.Request, subject, verb string) string {
	return fmt.Sprintf("%s in the policy of %s %s %s to %s", subject, r.Resource, verb, r.Action, cmp.Or(r.PrincipalARN, r.SourceARN))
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
	needsNoAllow := g.opts.Policies == ModeDeny
	allowed, reason := g.decide(&policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Time: g.opts.Now(), Secure: true,
	}, q, needsNoAllow, false)
	if allowed {
		// Enforced makes each batch wait for the catalog, which must not slow down queues that merely could get a Deny.
		return fanout.Access{Enforced: g.opts.Policies == ModeEnforce}
	}
	queue := q.Name
	return fanout.Access{Enforced: g.opts.enforcesPolicies(), Denial: errors.New(reason), Report: func() {
		if g.report("delivery", false, reason) && g.opts.enforcesPolicies() {
			g.opts.Audit.Record(audit.Event{Action: "SendMessage", Outcome: audit.Denied, Resource: queue, Principal: topicARN, Policy: reason})
		}
	}}
}

// report counts a decision that a policy has changed, or would change if it were enforced. It also logs a warning,
// unless the decision is an enforced Allow or was logged recently.
func (g *Guard) report(kind string, allowed bool, reason string) (logged bool) {
	effect := "deny"
	if allowed {
		effect = "allow"
	}
	g.decisions.WithLabelValues(g.opts.Policies, kind, effect).Inc()
	if (allowed && g.opts.enforcesPolicies()) || !g.logged.ShouldLog(errors.New(reason)) {
		return false
	}
	log := g.opts.Logger.With(slog.String("kind", kind), slog.String("effect", effect), slog.String("reason", reason))
	if g.opts.enforcesPolicies() {
		log.Warn("policy denies access")
	} else {
		log.Warn("policy would change the decision if it were enforced")
	}
	return true
}
