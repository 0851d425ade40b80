package access_test

import (
	"maps"
	"slices"
	"strings"
)

// This file is the oracle of TestSharingProperty. It restates docs/policies.md, learns only from the
// responses of the server, and uses none of its code.

// power is something that a caller can do to a queue or an SNS topic.
type power int

const (
	reading power = iota
	writing
	configuring
	everyPower // only in statements
)

// The actions that stand for each power.
var (
	queueActions = [...]string{reading: "ReceiveMessage", writing: "SendMessage", configuring: "SetQueueAttributes", everyPower: "*"}
	topicActions = [...]string{reading: "sns:Subscribe", writing: "sns:Publish", configuring: "sns:SetTopicAttributes", everyPower: "sns:*"}
)

// actor is an access key, or SNS when it delivers. A nil list allows everything.
type actor struct {
	name                    string
	queues, topics, actions []string
}

// allows reports whether the key has an action, and one of the prefixes covers a name.
func (a *actor) allows(action string, prefixes []string, name string) bool {
	hasAction := a.actions == nil || slices.Contains(a.actions, action)
	hasName := prefixes == nil || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	return hasAction && hasName
}

var deliverer = &actor{name: "SNS", actions: []string{}}

// clause is a statement of a policy.
type clause struct {
	deny  bool
	actor *actor
	power power
	// source, if set, is a queue. An Allow then applies only to that queue's redrive policy, and a Deny to all else.
	source string
}

// resource is a queue or an SNS topic.
type resource struct {
	name    string
	isTopic bool
	path    string // of its YDB topic
	policy  []clause
	// labeled means that the first clause is the statement with the label "first".
	labeled bool
}

// snsDirectory holds the YDB topics of SNS topics without a YdbTopic.
const snsDirectory = "sqsgate/sns/"

// route is a way in which the server copies messages from one YDB topic to another.
type route struct {
	kind     string
	from, to string // paths
	// target is the queue of an SNS delivery, which must also accept SNS at the time of the delivery.
	target string
	// present names the queues and SNS topics that were on the target's YDB topic when the route was set up.
	present []string
}

type sharingModel struct {
	appliesDenies, appliesAllows bool

	source string // the queue whose redrive policy is being judged
	queues map[string]*resource
	topics map[string]*resource
	routes map[string]route // by a name that starts with that of the owning resource
}

// queue returns a queue, which has no policy if it does not exist.
func (m *sharingModel) queue(name string) *resource {
	if q := m.queues[name]; q != nil {
		return q
	}
	path, _, _ := strings.Cut(name, "@")
	return &resource{name: name, path: path}
}

// on returns the existing queues and SNS topics of a YDB topic.
func (m *sharingModel) on(path string) []*resource {
	all := slices.AppendSeq(slices.Collect(maps.Values(m.queues)), maps.Values(m.topics))
	return slices.DeleteFunc(all, func(r *resource) bool { return r.path != path })
}

// isShared reports whether r has another name than its YDB topic, or is not alone on it.
func (m *sharingModel) isShared(r *resource) bool {
	if strings.HasPrefix(r.path, snsDirectory) {
		return false
	}
	return r.isTopic || r.name != r.path || slices.ContainsFunc(m.on(r.path), func(other *resource) bool { return other.isTopic || other.name != r.name })
}

func (m *sharingModel) states(r *resource, deny bool, a *actor, p power) bool {
	applied := m.appliesAllows || (deny && m.appliesDenies)
	return applied && slices.ContainsFunc(r.policy, func(c clause) bool {
		if c.source != "" && (c.source == m.source) == deny {
			return false
		}
		return c.deny == deny && c.actor == a && (c.power == p || c.power == everyPower)
	})
}

// granted reports whether the key or an Allow gives a power over r.
func (m *sharingModel) granted(a *actor, p power, r *resource) bool {
	action, prefixes := queueActions[p], a.queues
	if r.isTopic {
		action, prefixes = topicActions[p], a.topics
	}
	return a.allows(action, prefixes, r.name) || m.states(r, false, a, p)
}

// barred reports whether any queue or SNS topic of a YDB topic denies a power.
func (m *sharingModel) barred(a *actor, p power, path string) bool {
	return slices.ContainsFunc(m.on(path), func(r *resource) bool { return m.states(r, true, a, p) })
}

// mayRead reports whether the messages of r's YDB topic may reach the actor through r. Only an administrator
// of the YDB topic can grant that, which mayAdminister verifies.
func (m *sharingModel) mayRead(a *actor, r *resource) bool {
	return m.granted(a, reading, r) && !m.barred(a, reading, r.path)
}

// reachesAll reports whether the actor is granted writing to r and to all that gets r's messages. A grant for
// the queue that is named as the YDB topic covers the other consumers.
func (m *sharingModel) reachesAll(a *actor, r *resource) bool {
	for _, other := range m.on(r.path) {
		if !m.granted(a, writing, other) && (!m.isShared(r) || !m.granted(a, writing, m.queue(r.path))) {
			return false
		}
	}
	return m.granted(a, writing, r)
}

func (m *sharingModel) mayWrite(a *actor, r *resource) bool {
	return m.reachesAll(a, r) && !m.barred(a, writing, r.path)
}

func (m *sharingModel) mayAdminister(a *actor, path string) bool {
	return m.granted(a, configuring, m.queue(path)) && !m.barred(a, configuring, path)
}

// mayDivert reports whether the actor may give r a dead-letter queue, if it may configure r. On its own YDB
// topic that is enough, as on AWS.
func (m *sharingModel) mayDivert(a *actor, r *resource) bool {
	return !m.isShared(r) || m.mayRead(a, r)
}

// mayJoin reports whether the actor may add the queue q to an existing YDB topic. No policy grants CreateQueue.
func (m *sharingModel) mayJoin(a *actor, q *resource) bool {
	return a.allows("CreateQueue", a.queues, q.name) && m.mayRead(a, q)
}

// mayKeepWriting reports whether the actor may set up a route to r. A route also reaches every queue that is created
// later on the same topic.
func (m *sharingModel) mayKeepWriting(a *actor, r *resource) bool {
	return m.mayWrite(a, r) && m.granted(a, writing, m.queue(r.path))
}

// mayRedrive reports whether the actor may make target the dead-letter queue of q.
func (m *sharingModel) mayRedrive(a *actor, q, target *resource) bool {
	fromQueue := *m
	fromQueue.source = q.name
	return fromQueue.mayKeepWriting(a, target)
}

// mayAskDelivery reports whether the actor may have a subscription deliver to the queue. A Deny does not stop a key
// that has the rights itself, because the delivery is checked too.
func (m *sharingModel) mayAskDelivery(a *actor, queue string) bool {
	withoutPolicies := *m
	withoutPolicies.appliesDenies = false
	withoutPolicies.appliesAllows = false
	return withoutPolicies.mayKeepWriting(a, m.queue(queue)) || m.mayKeepWriting(a, m.queue(queue))
}

// permits reports whether a message may take a route now. The Allow of an SNS delivery stands for the whole YDB topic,
// because only its administrator can set one. Of the other queues, only the path can deny it.
func (m *sharingModel) permits(r route) bool {
	if r.target == "" {
		return true
	}
	q := m.queue(r.target)
	granted := !m.appliesAllows || m.granted(deliverer, writing, q)
	return granted && !m.states(q, true, deliverer, writing) && !m.states(m.queue(q.path), true, deliverer, writing)
}
