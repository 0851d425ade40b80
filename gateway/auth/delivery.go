package auth

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/audit"
)

// Enforcement identifies the settings that decide what a stored policy means for a delivery. The catalog records it. It is
// catalog.NotEnforced if policies have no effect.
func (p *Policies) Enforcement() string {
	if !p.AreApplied() {
		return catalog.NotEnforced
	}
	o := p.opts
	settings := []any{o.Account, o.Region, o.StrictARNs, o.QueueRoot, o.DefaultConsumer, slices.Sorted(slices.Values(o.ConditionKeys))}
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", settings))
	return fmt.Sprintf("%s/%x", o.Policies, sum[:8])
}

// Delivery implements topics.Access. It decides whether an SNS topic may deliver to a queue. SNS has no access key, so the
// queue's policy must allow it, except in the mode "deny".
//
// The other queues on the same YDB topic need no Allow, because only an administrator of that topic can have set this
// queue's policy. If each queue needed an Allow, adding a consumer would make SNS drop the messages for all queues of
// the topic. Of their policies, only that of onPath can deny a delivery, because the publisher would not learn that its
// message is lost.
func (g *Guard) Delivery(topicARN string, q, onPath *catalog.Queue) fanout.Access {
	if g.opts.Policies == ModeOff {
		return fanout.Access{Enforcement: g.enforcement}
	}

	now := g.opts.Now()
	d := g.newDelivery(topicARN, q, onPath)
	v := d.decide(now)
	var access fanout.Access
	switch {
	case v.allowed && g.preview != nil:
		access = g.previewDelivery(topicARN, q, onPath)
	case v.allowed:
		// Enforced makes each batch wait for the catalog, which must not slow down queues that merely could get a Deny.
		access.Enforced = g.opts.Policies == ModeEnforce
	default:
		access = g.deniedDelivery(topicARN, q.Name, v)
	}

	access.Enforcement = g.enforcement
	access.TestsTags = d.own.UsesResourceTags() || d.inherited.UsesResourceTags()
	access.Scheduled = d.lastScheduledChange(now, v.allowed)
	return access
}

// deniedDelivery returns the access for a delivery that is denied with the verdict v.
func (g *Guard) deniedDelivery(topicARN, queue string, v verdict) fanout.Access {
	return fanout.Access{Enforced: true, Denial: errors.New(v.reason), Report: func() {
		if g.report("delivery", v) {
			g.opts.Audit.Record(audit.Event{Action: "SendMessage", Outcome: audit.Denied, Resource: queue, Principal: topicARN, Policy: v.reason})
		}
	}}
}

// delivery holds the two policies that judge an SNS delivery, each with the request as it sees it: the queue's own, and that of
// the queue which is named after its YDB topic.
type delivery struct {
	own, inherited   *policy.Policy
	direct, indirect policy.Request
	needsAllow       bool
}

func (g *Guard) newDelivery(topicARN string, q, onPath *catalog.Queue) *delivery {
	r := policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: topicARN,
		Account: g.opts.Account, Region: g.opts.Region, Secure: true,
	}
	d := &delivery{direct: r, indirect: r, needsAllow: g.opts.Policies != ModeDeny}
	d.own = g.Policies.policyFor(&d.direct, q)
	d.inherited = g.Policies.policyFor(&d.indirect, onPath)
	return d
}

// decide evaluates the policies for a delivery at the given time.
func (d *delivery) decide(at time.Time) verdict {
	d.direct.Time = at
	d.indirect.Time = at
	if deny := d.own.Denies(&d.direct); deny != nil {
		return verdict{reason: explain(&d.direct, deny.Name, "denies")}
	}
	if deny := d.inherited.Denies(&d.indirect); deny != nil {
		return verdict{reason: explain(&d.indirect, deny.Name, "denies")}
	}
	if d.needsAllow && d.own.Allows(&d.direct) == nil {
		return verdict{reason: explain(&d.direct, "no statement", "allows")}
	}
	return verdict{allowed: true}
}

// lastScheduledChange returns when a date condition last changed the verdict to the present one, or the zero time.
func (d *delivery) lastScheduledChange(now time.Time, allowed bool) (last time.Time) {
	for _, at := range slices.Concat(d.own.Deadlines(), d.inherited.Deadlines()) {
		if at.After(last) && !at.After(now) && d.decide(at.Add(-time.Second)).allowed != allowed {
			last = at
		}
	}
	return last
}
