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

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/internal/sns/fanout"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/repeats"
	"sqsgate/internal/sns/entry"
)

// maxGrants bounds guard.granted.
const maxGrants = 8192

// guard applies the policies of queues and SNS topics according to Options.Policies. See ADR 47.
type guard struct {
	opts      *Options
	names     broker.Names
	deadlines *deadlines // of its waits for the catalog
	policies  *policies
	decisions *prometheus.CounterVec
	logged    repeats.Line

	mu      sync.RWMutex
	granted map[decisionKey]string // the reasons of recent grants
}

func newGuard(o *Options, d *deadlines) *guard {
	g := &guard{
		opts: o, names: broker.Names{Region: o.Region, Account: o.Account}, deadlines: d,
		policies: newPolicies(o), granted: map[decisionKey]string{},
	}
	g.decisions = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_policy_decisions_total", Help: "Requests and SNS deliveries that a policy denies, or allows beyond the access key's rights.",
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

// authorize rejects a caller who may not call an action, such as SendMessage or sns:Publish, on a queue or
// topic. Work that the server does on a caller's behalf needs the same permissions as a direct call. A nil
// call may do everything.
func (g *guard) authorize(c *call, action, name string) error {
	return g.authorizeFrom(c, action, name, "")
}

// authorizeFrom is authorize for work that the queue source will do on the caller's behalf. Policies see
// that queue as aws:SourceArn. An empty source means the caller's own request.
func (g *guard) authorizeFrom(c *call, action, name, source string) error {
	onTopic := strings.HasPrefix(action, sns.ActionPrefix)
	var own bool // whether the caller's own rights suffice
	switch {
	case c == nil || c.caller == nil:
		own = true
	case onTopic:
		own = c.caller.AllowsTopic(action, name)
	default:
		own = c.caller.Allows(action, name)
	}
	allowed := own
	if g.applies(c) {
		key := decisionKey{action: action, name: name, source: source, user: c.sender(), own: own, second: c.event.start.Unix(), position: g.opts.Catalog.Position()}
		key.client, key.secure = g.opts.clientOf(c.request)
		decision, reason, err := g.decideCached(c, &key, onTopic)
		if err == nil && decision != own {
			g.report("request", decision, reason)
		}
		if g.enforced() {
			allowed = decision
			c.event.policy = reason
			if err != nil {
				return err
			}
		}
	}
	if allowed {
		return nil
	}
	arn := sns.TopicARN(g.opts.Region, g.opts.Account, name)
	if !onTopic {
		action = "sqs:" + action
		arn = g.names.ARN(name)
	}
	switch {
	case own: // other callers must not learn that the resource exists
		return g.opts.notAuthorized(c, action, arn+" with an explicit deny in a resource-based policy")
	case c.event.sns:
		return g.opts.notAuthorized(c, action, arn)
	}
	return denied(arn)
}

// decideCached is decide for a call. It caches a grant, so that a busy queue's policy is evaluated once a second.
func (g *guard) decideCached(c *call, key *decisionKey, onTopic bool) (allowed bool, reason string, err error) {
	g.mu.RLock()
	reason, allowed = g.granted[*key]
	g.mu.RUnlock()
	if allowed && c.event.change == nil {
		return true, reason, nil
	}
	q, err := g.entry(key.name, onTopic)
	if err != nil {
		return false, "", err
	}
	allowed, reason = g.decide(g.requestOf(c, key), &q, key.own)
	if exists := q.Topic != ""; allowed && exists && c.event.change == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.granted) == maxGrants {
			clear(g.granted)
		}
		// The strings may be part of a request body.
		key.action = strings.Clone(key.action)
		key.name = strings.Clone(key.name)
		g.granted[*key] = reason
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
	q.Name = cmp.Or(q.Name, name)
	return q, err
}

// decide evaluates a request for a queue or topic. own is the decision of the caller's own rights.
// The reason is empty if those allow the request.
func (g *guard) decide(r *policy.Request, q *catalog.Queue, own bool) (allowed bool, reason string) {
	explain := func(r *policy.Request, subject, verb string) string {
		return fmt.Sprintf("%s in the policy of %s %s %s to %s", subject, r.Resource, verb, r.Action, cmp.Or(r.PrincipalARN, r.SourceARN))
	}
	p := g.policies.policyFor(r, q)
	if s := p.Denies(r); s != nil {
		return false, explain(r, s.Name, "denies")
	}
	if name, action := underlying(q, r.Action); name != "" {
		if other, ok := g.opts.Catalog.Look(name); ok {
			indirect := *r
			indirect.Action = action
			if s := g.policies.policyFor(&indirect, &other).Denies(&indirect); s != nil {
				return false, explain(&indirect, s.Name, "denies")
			}
		}
	}
	if own {
		return true, ""
	}
	if s := p.Allows(r); s != nil && r.Action != "sqs:CreateQueue" && r.Action != "sns:CreateTopic" {
		return true, explain(r, s.Name, "allows")
	}
	return false, explain(r, "no statement", "allows")
}

// underlying returns the queue whose messages an action on another queue or on a topic reaches, if there
// is one, and the equivalent action on that queue.
func underlying(q *catalog.Queue, action string) (queue, equivalent string) {
	switch action {
	case "sns:Publish", "sns:PublishBatch":
		return q.Attributes[sns.AttrYdbTopic], "sqs:SendMessage"
	case "sns:Subscribe":
		return q.Attributes[sns.AttrYdbTopic], "sqs:ReceiveMessage"
	}
	if topic, consumer := api.SplitName(q.Name); consumer != "" && !entry.Is(q.Name) {
		return topic, action
	}
	return "", ""
}

// delivery decides whether an SNS topic may deliver to a queue. SNS has no rights of its own.
func (g *guard) delivery(topicARN string, q *catalog.Queue) fanout.Access {
	if g.opts.Policies == policiesOff {
		return fanout.Access{}
	}
	allowed, reason := g.decide(&policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Time: g.opts.Now(), Secure: true,
	}, q, false)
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
