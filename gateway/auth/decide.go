package auth

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// verdict is what the access key and the policies together decide. The zero verdict denies.
type verdict struct {
	allowed bool
	reason  string // "" if the request is allowed without the help of a policy
}

// effect returns the verdict as the log and the metrics name it.
func (v verdict) effect() string {
	if v.allowed {
		return "allow"
	}
	return "deny"
}

// decideCached decides whether the policies and the caller's access key together grant the permission d. It caches
// positive decisions, so that a busy queue's policy is evaluated once a second.
func (g *Guard) decideCached(c *Request, d *demand, covered coverage) (verdict, error) {
	key := grantKey{caller: c.Caller, decisionKey: decisionKey{
		action: d.action, name: d.name, source: d.source, user: c.Sender(), covered: covered,
		second: c.Start.Unix(), position: g.opts.Catalog.Position(),
	}}
	key.client, key.secure = g.opts.clientOf(c.HTTP)
	g.mu.RLock()
	v := g.granted[key]
	g.mu.RUnlock()
	if v.allowed && c.Change == nil {
		return v, nil
	}
	q, err := g.entryFor(c, d)
	if err != nil {
		return verdict{}, err
	}
	r := g.requestOf(c, &key.decisionKey)
	if d.endpoint != "" {
		r.Protocol = api.Service
		r.Endpoint = g.names.ARN(d.endpoint)
	}
	v, err = g.decideCall(c, r, &q, covered, d.scope)
	if err != nil {
		return verdict{}, err
	}
	if exists := q.Topic != ""; v.allowed && exists && c.Change == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.granted) == maxGrants {
			clear(g.granted)
		}
		// The strings may point into a request body, which the cache must not keep in memory.
		key.action = strings.Clone(key.action)
		key.name = strings.Clone(key.name)
		g.granted[key] = v
	}
	return v, nil
}

// entryFor returns the queue or SNS topic of a demand. For a provisional authorization, it does not catch up with the catalog.
func (g *Guard) entryFor(c *Request, d *demand) (catalog.Queue, error) {
	if d.onTopic() || c.provisionalQueue == "" || d.name != c.provisionalQueue {
		return g.entryOf(d.action, d.name)
	}

	q, _ := g.opts.Catalog.Cached(d.name)
	q.Name = cmp.Or(q.Name, g.Canonical(d.name))
	return q, nil
}

// entryOf returns the named queue, or the named SNS topic if the action is one of SNS.
func (g *Guard) entryOf(action, name string) (catalog.Queue, error) {
	if strings.HasPrefix(action, sns.ActionPrefix) {
		return g.topicEntry(name)
	}
	return g.queueEntry(name)
}

// queueEntry returns a queue from the catalog, even if another gateway has only just created it. If it does not exist,
// only Name is set. Unlike Catalog.Get, it never registers an existing YDB topic as a queue, because the caller may lack
// permission for that.
func (g *Guard) queueEntry(name string) (catalog.Queue, error) {
	ctx := g.waitContext()
	queues := g.opts.Catalog
	err := queues.Await(ctx)
	q, known := queues.Cached(name)
	if err == nil && !known {
		err = queues.SNS().CatchUp(ctx)
		q, _ = queues.Cached(name)
	}
	q.Name = cmp.Or(q.Name, g.Canonical(name))
	return q, err
}

// topicEntry is queueEntry for an SNS topic.
func (g *Guard) topicEntry(name string) (catalog.Queue, error) {
	q, err := g.opts.Catalog.SNS().Get(g.waitContext(), entry.Topic(name))
	q.Name = entry.Topic(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return q, nil
	}
	return q, err
}

// decideCall is like decide, but for a write it also requires permission on the other queues and SNS topics
// that share the YDB topic.
func (g *Guard) decideCall(c *Request, r *policy.Request, q *catalog.Queue, key coverage, s scope) (verdict, error) {
	own := g.decide(r, q, key, s)
	if !own.allowed {
		return own, nil
	}

	others, err := g.grantedByOthers(c, r, q)
	others.reason = cmp.Or(others.reason, own.reason)
	return others, err
}

// decide evaluates the policies for a request on the queue or SNS topic q. The request needs an Allow if the access
// key covers nothing.
func (g *Guard) decide(r *policy.Request, q *catalog.Queue, key coverage, s scope) verdict {
	if denial := g.explicitDenial(r, q, s); denial != "" {
		return verdict{reason: denial}
	}
	if key != coversNothing {
		return verdict{allowed: true}
	}

	allow := g.Policies.policyFor(r, q).Allows(r)
	if allow == nil || r.Action == "sqs:CreateQueue" || r.Action == "sns:CreateTopic" {
		return verdict{reason: explain(r, "no statement", "allows")}
	}
	return verdict{allowed: true, reason: explain(r, allow.Name, "allows")}
}

// explicitDenial returns the reason if a Deny applies to a request on the queue or SNS topic q, or "".
func (g *Guard) explicitDenial(r *policy.Request, q *catalog.Queue, s scope) (reason string) {
	if deny := g.Policies.policyFor(r, q).Denies(r); deny != nil {
		return explain(r, deny.Name, "denies")
	}
	return g.deniedByOthers(r, q, s)
}

// explain formats the reason for a policy decision.
func explain(r *policy.Request, subject, verb string) string {
	return fmt.Sprintf("%s in the policy of %s %s %s to %s", subject, r.Resource, verb, r.Action, cmp.Or(r.PrincipalARN, r.SourceARN))
}
