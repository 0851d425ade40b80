package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/internal/sns/fanout"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/repeats"
	"sqsgate/internal/sns/entry"
)

// maxGrants bounds the cache of allowed requests, guard.granted.
const maxGrants = 8192

// guard decides on access from the caller's access key and, according to Options.Policies, from the policies
// of queues and SNS topics. See ADR 47.
type guard struct {
	opts      *Options
	names     broker.Names
	deadlines *deadlines // bound the guard's waits for the catalog
	policies  *policies
	decisions *prometheus.CounterVec
	logged    repeats.Line

	mu      sync.RWMutex
	granted map[grantKey]string // caches recently allowed requests, with the reason for each
}

// grantKey identifies a cached decision to allow a request. It includes the access key, because two keys of one
// principal can have different permissions on the other queues of a YDB topic.
type grantKey struct {
	decisionKey
	caller sigv4.Identity
}

func newGuard(o *Options, d *deadlines) *guard {
	g := &guard{
		opts: o, names: broker.Names{Region: o.Region, Account: o.Account}, deadlines: d,
		policies: newPolicies(o), granted: map[grantKey]string{},
	}
	g.decisions = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_policy_decisions_total",
		Help: "Decisions of policies, by kind: request, or delivery for SNS. The effect is deny, or allow if a policy allows more than the access key's rights. " +
			"The mode is the value of --auth-policies; in the mode audit, a decision is counted but not applied. See docs/policies.md#enforce-policies.",
	}, []string{"mode", "kind", "effect"})
	if o.Policies != policiesOff { // export the counters at zero, so that an alert sees their first increase
		g.decisions.WithLabelValues(o.Policies, "request", "allow")
		g.decisions.WithLabelValues(o.Policies, "request", "deny")
		g.decisions.WithLabelValues(o.Policies, "delivery", "deny")
	}
	return g
}

// applies reports whether policies are evaluated for a call. Policies never apply to the operator's own calls through
// the console or the configuration, which can therefore repair any policy.
func (g *guard) applies(c *call) bool { return c != nil && c.public && g.opts.Policies != policiesOff }

// evaluatesAllows reports whether policies are evaluated even for a call that the access key does not allow.
func (g *guard) evaluatesAllows(c *call) bool { return g.applies(c) && g.opts.Policies != policiesDeny }

// mayDenySends reports whether an enforced policy may keep the caller from sending to some queue.
func (g *guard) mayDenySends(c *call) bool {
	if !g.applies(c) || g.opts.Policies != policiesDeny {
		return g.applies(c) && g.opts.enforcesPolicies()
	}

	queues := g.opts.Catalog.Entries("", "", math.MaxInt)
	return slices.ContainsFunc(queues, func(q catalog.Queue) bool { return g.deniesSend(g.sendBy(c), &q) })
}

// sendBy returns the request with which a caller would send a message.
func (g *guard) sendBy(c *call) *policy.Request {
	key := decisionKey{action: "SendMessage", user: c.sender()}
	key.client, key.secure = g.opts.clientOf(c.request)
	return g.requestOf(c, &key)
}

// deniesSend reports whether a Deny applies to a request that sends to q.
func (g *guard) deniesSend(r *policy.Request, q *catalog.Queue) bool {
	allowed, _ := g.decide(r, q, true, false)
	return !allowed
}

// decideCached reports whether the policies and the caller's access key together grant the permission d. It caches
// positive decisions, so that a busy queue's policy is evaluated once a second.
func (g *guard) decideCached(c *call, d *demand, keyAllowsResource bool) (allowed bool, reason string, err error) {
	key := grantKey{decisionKey: decisionKey{
		action: d.action, name: d.name, source: d.source, user: c.sender(), own: keyAllowsResource,
		second: c.event.start.Unix(), position: g.opts.Catalog.Position(),
	}}
	key.client, key.secure = g.opts.clientOf(c.request)
	if c.caller != nil {
		key.caller = *c.caller
	}
	g.mu.RLock()
	reason, allowed = g.granted[key]
	g.mu.RUnlock()
	if allowed && c.event.change == nil {
		return true, reason, nil
	}
	q, err := g.entryFor(c, d)
	if err != nil {
		return false, "", err
	}
	r := g.requestOf(c, &key.decisionKey)
	if d.endpoint != "" {
		r.Protocol = sqsService
		r.Endpoint = g.names.ARN(d.endpoint)
	}
	allowed, reason, err = g.decideCall(c, r, &q, keyAllowsResource, d.wholeTopic)
	if err != nil {
		return false, "", err
	}
	if exists := q.Topic != ""; allowed && exists && c.event.change == nil {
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

// entryFor returns the queue or SNS topic of a demand. It does not catch up with the catalog if the action does.
func (g *guard) entryFor(c *call, d *demand) (catalog.Queue, error) {
	if d.onTopic() || c.unseen == "" || d.name != c.unseen {
		return g.entry(d.name, d.onTopic())
	}

	q, _ := g.opts.Catalog.Look(d.name)
	q.Name = cmp.Or(q.Name, g.canonical(d.name))
	return q, nil
}

// entry returns a queue or SNS topic from the catalog, even if another gateway has only just created it. If it does not
// exist, only Name is set. Unlike Catalog.Get, entry never registers an existing YDB topic as a queue, because the
// caller may lack permission for that.
func (g *guard) entry(name string, isTopic bool) (catalog.Queue, error) {
	ctx := g.deadlines.context()
	queues := g.opts.Catalog
	if isTopic {
		q, err := queues.SNS().Get(ctx, entry.Topic(name))
		q.Name = entry.Topic(name)
		return q, ifMissing(err, nil)
	}
	err := queues.Await(ctx)
	q, known := queues.Look(name)
	if err == nil && !known {
		err = queues.SNS().CatchUp(ctx)
		q, _ = queues.Look(name)
	}
	q.Name = cmp.Or(q.Name, g.canonical(name))
	return q, err
}

// decideCall is like decide, but for a write it also requires permission on the other queues and SNS topics
// that share the YDB topic.
func (g *guard) decideCall(c *call, r *policy.Request, q *catalog.Queue, keyAllowsResource, wholeTopic bool) (bool, string, error) {
	allowed, reason := g.decide(r, q, keyAllowsResource, wholeTopic)
	if !allowed {
		return false, reason, nil
	}

	allowed, othersReason, err := g.grantedByOthers(c, r, q)
	return allowed, cmp.Or(othersReason, reason), err
}

// decide evaluates the policies for a request on the queue or SNS topic q. keyAllowsResource says that the caller's
// access key allows the action on q itself. The reason is empty if the request is allowed without the help of a policy.
func (g *guard) decide(r *policy.Request, q *catalog.Queue, keyAllowsResource, wholeTopic bool) (allowed bool, reason string) {
	p := g.policies.policyFor(r, q)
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

// delivery decides whether an SNS topic may deliver to a queue. SNS has no access key, so the
// queue's policy must allow it, except in the mode "deny".
//
// The other queues on the same YDB topic need no Allow, because only an administrator of that topic can have set this
// queue's policy. If each queue needed an Allow, adding a consumer would make SNS drop the messages for all queues of
// the topic.
func (g *guard) delivery(topicARN string, q *catalog.Queue) fanout.Access {
	if g.opts.Policies == policiesOff {
		return fanout.Access{}
	}
	needsNoAllow := g.opts.Policies == policiesDeny
	allowed, reason := g.decide(&policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Time: g.opts.Now(), Secure: true,
	}, q, needsNoAllow, false)
	if allowed {
		// Enforced makes each batch wait for the catalog, which must not slow down queues that merely could get a Deny.
		return fanout.Access{Enforced: g.opts.Policies == policiesEnforce}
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
func (g *guard) report(kind string, allowed bool, reason string) (logged bool) {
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
