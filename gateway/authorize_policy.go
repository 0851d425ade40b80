package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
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

// maxGrants bounds guard.granted.
const maxGrants = 8192

// guard decides on access from the caller's access key and, according to Options.Policies, from the policies
// of queues and SNS topics. See ADR 47.
type guard struct {
	opts      *Options
	names     broker.Names
	deadlines *deadlines // of its waits for the catalog
	policies  *policies
	decisions *prometheus.CounterVec
	logged    repeats.Line

	mu      sync.RWMutex
	granted map[grantKey]string // the reasons of recent grants
}

// grantKey identifies a cached grant. Access keys of one principal can have different rights on the other
// queues of a YDB topic, so it includes the key.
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
	if o.Policies != policiesOff { // an alert on an increase needs the initial zero
		g.decisions.WithLabelValues(o.Policies, "request", "allow")
		g.decisions.WithLabelValues(o.Policies, "request", "deny")
		g.decisions.WithLabelValues(o.Policies, "delivery", "deny")
	}
	return g
}

// applies reports whether policies are evaluated for a call. They never are for the operator's own
// calls through the console or the configuration, which can therefore repair any policy.
func (g *guard) applies(c *call) bool { return c != nil && c.public && g.opts.Policies != policiesOff }

func (g *guard) enforced() bool { return g.opts.Policies == policiesEnforce }

// decideCached reports whether the policies and the caller's own rights allow a demand. It caches a grant, so that a
// busy queue's policy is evaluated once a second.
func (g *guard) decideCached(c *call, d *demand, named bool) (allowed bool, reason string, err error) {
	key := grantKey{decisionKey: decisionKey{
		action: d.action, name: d.name, source: d.source, user: c.sender(), own: named,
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
	q, err := g.entry(d.name, d.onTopic())
	if err != nil {
		return false, "", err
	}
	r := g.requestOf(c, &key.decisionKey)
	if d.endpoint != "" {
		r.Protocol = sqsService
		r.Endpoint = g.names.ARN(d.endpoint)
	}
	allowed, reason, err = g.decideCall(c, r, &q, named, d.wholeTopic)
	if err != nil {
		return false, "", err
	}
	if exists := q.Topic != ""; allowed && exists && c.event.change == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.granted) == maxGrants {
			clear(g.granted)
		}
		// The strings may be part of a request body.
		key.action = strings.Clone(key.action)
		key.name = strings.Clone(key.name)
		g.granted[key] = reason
	}
	return allowed, reason, nil
}

// entry returns a queue or topic, even if another gateway has only just created it. One that does not
// exist has only its name. Unlike a lookup, entry never makes a queue of a YDB topic, because the caller
// may have no right to.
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

// decideCall is like decide, but also requires the caller's rights on all else that the request writes to.
func (g *guard) decideCall(c *call, r *policy.Request, q *catalog.Queue, named, wholeTopic bool) (bool, string, error) {
	allowed, reason := g.decide(r, q, named, wholeTopic)
	if !allowed {
		return false, reason, nil
	}

	allowed, othersReason, err := g.grantedByOthers(c, r, q)
	return allowed, cmp.Or(othersReason, reason), err
}

// decide evaluates a request for a queue or topic. named means that the caller's own rights cover q itself.
// The reason is empty if the caller's own rights allow the request.
func (g *guard) decide(r *policy.Request, q *catalog.Queue, named, wholeTopic bool) (allowed bool, reason string) {
	p := g.policies.policyFor(r, q)
	if s := p.Denies(r); s != nil {
		return false, explain(r, s.Name, "denies")
	}
	if denial := g.deniedByOthers(r, q, wholeTopic); denial != "" {
		return false, denial
	}
	if !named {
		s := p.Allows(r)
		if s == nil || r.Action == "sqs:CreateQueue" || r.Action == "sns:CreateTopic" {
			return false, explain(r, "no statement", "allows")
		}
		reason = explain(r, s.Name, "allows")
	}
	return true, reason
}

// explain words the reason of a decision.
func explain(r *policy.Request, subject, verb string) string {
	return fmt.Sprintf("%s in the policy of %s %s %s to %s", subject, r.Resource, verb, r.Action, cmp.Or(r.PrincipalARN, r.SourceARN))
}

// delivery decides whether an SNS topic may deliver to a queue. SNS has no rights of its own.
//
// Only an administrator of the YDB topic can have set the queue's Allow. If the delivery needed one on the other
// queues too, whoever adds a consumer would make SNS drop the publications for all others.
func (g *guard) delivery(topicARN string, q *catalog.Queue) fanout.Access {
	if g.opts.Policies == policiesOff {
		return fanout.Access{}
	}
	allowed, reason := g.decide(&policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Time: g.opts.Now(), Secure: true,
	}, q, false, false)
	if allowed {
		return fanout.Access{Enforced: g.enforced()}
	}
	queue := q.Name
	return fanout.Access{Enforced: g.enforced(), Denial: errors.New(reason), Report: func() {
		if g.report("delivery", false, reason) && g.enforced() {
			g.opts.Audit.Record(audit.Event{Action: "SendMessage", Outcome: audit.Denied, Resource: queue, Principal: topicARN, Policy: reason})
		}
	}}
}

// report counts a decision that a policy has changed or would change. It logs one that is worth a
// warning and was not logged recently, and returns true then.
func (g *guard) report(kind string, allowed bool, reason string) (logged bool) {
	effect := "deny"
	if allowed {
		effect = "allow"
	}
	g.decisions.WithLabelValues(g.opts.Policies, kind, effect).Inc()
	if (allowed && g.enforced()) || !g.logged.ShouldLog(errors.New(reason)) {
		return false
	}
	log := g.opts.Logger.With(slog.String("kind", kind), slog.String("effect", effect), slog.String("reason", reason))
	if g.enforced() {
		log.Warn("policy denies access")
	} else {
		log.Warn("policy would change the decision if it were enforced")
	}
	return true
}
