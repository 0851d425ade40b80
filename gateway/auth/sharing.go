package auth

import (
	"context"
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// This file authorizes requests to queues and SNS topics that share a YDB topic, such as orders and orders@billing.
// lasting.go covers the copies that the server writes for a caller. Both apply in every policy mode.
//
// The path of the YDB topic (orders) is also a queue name. A permission on that name covers the whole topic, whether or
// not that queue exists. See ADR 52.

// use classifies an action by its effect on a YDB topic that other queues may share.
type use uint8

const (
	private use = iota // the action concerns only one queue or SNS topic
	reading
	writing
	configuring
)

// useOf returns how an action, with or without the prefix "sqs:", uses the messages of a YDB topic.
func useOf(action string) use {
	switch strings.TrimPrefix(action, "sqs:") {
	case "SendMessage", "SendMessageBatch", "sns:Publish", "sns:PublishBatch":
		return writing
	case "ReceiveMessage", "sns:Subscribe":
		return reading
	}
	return private
}

// on returns the action and the resource name that an access key must allow for this use of q. For example, writing is
// SendMessage for a queue and Publish for an SNS topic.
func (u use) on(q *catalog.Queue) (action, name string) {
	if topic, _ := entry.Split(q.Name); topic != "" {
		return [...]string{reading: "sns:Subscribe", writing: "sns:Publish", configuring: "sns:SetTopicAttributes"}[u], topic
	}
	return [...]string{reading: "ReceiveMessage", writing: "SendMessage", configuring: "SetQueueAttributes"}[u], q.Name
}

// topicPath returns the path of q's YDB topic below the queue root. It is "" for an SNS topic without
// YdbTopic, whose YDB topic nothing else can use.
func topicPath(q *catalog.Queue) string {
	if entry.Is(q.Name) {
		return q.Attributes[sns.AttrYdbTopic]
	}
	path, _ := api.SplitName(q.Name)
	return path
}

// sharing returns the other queues and SNS topics on the YDB topic of q. The catalog need not contain q itself.
func (g *Guard) sharing(q *catalog.Queue) []catalog.Queue {
	path := topicPath(q)
	if path == "" {
		return nil
	}
	return slices.DeleteFunc(g.opts.Catalog.SNS().Sharing(path), func(other catalog.Queue) bool { return other.Name == q.Name })
}

// isShared reports whether the YDB topic of q must be treated as having other users. That is always assumed if the name
// of q differs from the topic's path, as in orders@billing: the queue orders can be created later, and the catalog does
// not know other applications.
func (g *Guard) isShared(q *catalog.Queue) bool {
	path := topicPath(q)
	return path != "" && (path != q.Name || len(g.sharing(q)) > 0)
}

// coversOthers checks the permission to write to the other queues and SNS topics on the YDB topic of q, which get every
// message written to q. The callback must allow either the topic's path or each of them. Every consumer of
// the topic counts as a queue.
func (g *Guard) coversOthers(q *catalog.Queue, granted func(*catalog.Queue) bool) (bool, error) {
	path := topicPath(q)
	if path == "" || path == q.Name {
		return true, nil
	}

	whole, _ := g.opts.Catalog.Cached(path)
	whole.Name = path
	if granted(&whole) {
		return true, nil
	}
	if slices.ContainsFunc(g.sharing(q), func(other catalog.Queue) bool { return !granted(&other) }) {
		return false, nil
	}

	unadopted, err := g.opts.Catalog.Unadopted(g.waitContext(), path)
	if err != nil {
		return false, err
	}
	lacksRight := func(name string) bool { return name != q.Name && !granted(&catalog.Queue{Name: name}) }
	return !slices.ContainsFunc(unadopted, lacksRight), nil
}

// keyCoversOthers reports whether the caller's access key allows writing to the other queues and SNS topics that share
// the target's YDB topic. It returns true for actions that do not write.
func (g *Guard) keyCoversOthers(c *Request, action, name string) (bool, error) {
	onTopic := strings.HasPrefix(action, sns.ActionPrefix)
	if c.Caller.NeedsNoKey() || useOf(action) != writing {
		return true, nil
	}
	if path, _ := api.SplitName(name); !onTopic && (path == name || c.Caller.Allows(action, path)) {
		return true, nil // most sends end here, without a catalog lookup
	}
	q, err := g.entryOf(action, name)
	if err != nil {
		return false, err
	}
	return g.coversOthers(&q, func(other *catalog.Queue) bool {
		action, name := writing.on(other)
		return g.keyAllows(c, action, name)
	})
}

// deniedByOthers returns the reason if the policy of another queue or SNS topic on the YDB topic of q denies the
// request, or "". Any of these policies can deny reading, writing and, in the scope wholeTopic, configuring.
//
// The policy of the queue orders can also deny any other action on orders@billing.
func (g *Guard) deniedByOthers(r *policy.Request, q *catalog.Queue, s scope) (reason string) {
	u := useOf(r.Action)
	if s == wholeTopic {
		u = configuring
	}
	others := g.sharing(q)
	for i := range others {
		other := &others[i]
		indirect := *r
		if u != private {
			indirect = g.restate(r, u, q, other)
		} else if entry.Is(q.Name) || other.Name != topicPath(q) {
			continue
		}
		if deny := g.Policies.policyFor(&indirect, other).Denies(&indirect); deny != nil {
			return explain(&indirect, deny.Name, "denies")
		}
	}
	return ""
}

// grantedByOthers decides whether the caller's access key or the policies allow a write to the other queues and SNS
// topics on the YDB topic of q.
func (g *Guard) grantedByOthers(c *Request, r *policy.Request, q *catalog.Queue) (verdict, error) {
	if useOf(r.Action) != writing {
		return verdict{allowed: true}, nil
	}

	var grant, denial string
	allowed, err := g.coversOthers(q, func(other *catalog.Queue) bool {
		if action, name := writing.on(other); g.keyAllows(c, action, name) {
			return true
		}
		indirect := g.restate(r, writing, q, other)
		s := g.Policies.policyFor(&indirect, other).Allows(&indirect)
		if s == nil {
			denial = explain(&indirect, "no statement", "allows")
			return false
		}
		grant = explain(&indirect, s.Name, "allows")
		return true
	})
	if !allowed {
		return verdict{reason: denial}, err
	}
	return verdict{allowed: true, reason: grant}, nil
}

// restate converts a request on q to the equivalent request on another queue or SNS topic that shares its YDB topic.
// For an SNS topic, the equivalent of receiving from the queue q is subscribing q.
func (g *Guard) restate(r *policy.Request, u use, q, other *catalog.Queue) policy.Request {
	indirect := *r
	action, _ := u.on(other)
	indirect.Action = qualified(action)
	if action == "sns:Subscribe" && !entry.Is(q.Name) {
		indirect.Protocol = api.Service
		indirect.Endpoint = g.names.ARN(q.Name)
	}
	return indirect
}

// TopicState says whether the YDB topic of a new queue exists. The zero value needs more permissions than the other.
type TopicState uint8

// The values of TopicState.
const (
	ExistingTopic TopicState = iota
	NewTopic
)

// MayAddQueue checks the permissions that creating a queue needs in addition to CreateQueue. The gateway must have caught
// up with the catalog, because it also completes the check of Create.
func (g *Guard) MayAddQueue(c *Request, name string, attributes map[string]string, topic TopicState) error {
	if err := g.confirmProvisional(c); err != nil {
		return err
	}
	if topic == ExistingTopic {
		if err := g.require(c, demand{action: "ReceiveMessage", name: name}, "the YDB topic exists"); err != nil {
			return err
		}
	}
	q := &catalog.Queue{Name: g.Canonical(name)}
	if topic == NewTopic && !g.isShared(q) {
		return nil
	}
	return g.mayConfigureShared(c, q, withValues(attributes))
}

// MayAddTopic checks the permissions that creating an SNS topic on an existing YDB topic needs in
// addition to CreateTopic.
func (g *Guard) MayAddTopic(c *Request, name string, attributes map[string]string) error {
	if c.isFromNobody() {
		return errNobody
	}
	q := &catalog.Queue{Name: entry.Topic(name), Attributes: attributes}
	path := topicPath(q)
	if path == "" {
		return nil
	}
	for _, action := range []string{"ReceiveMessage", "SendMessage"} {
		if err := g.require(c, demand{action: action, name: path}, "it is the YdbTopic"); err != nil {
			return err
		}
	}
	return g.mayConfigureShared(c, q, withValues(attributes))
}

// withValues returns the attributes that are not empty.
func withValues(attributes map[string]string) map[string]string {
	set := maps.Clone(attributes)
	maps.DeleteFunc(set, func(_, value string) bool { return value == "" })
	return set
}

// MayConfigure checks the extra permissions needed to set attributes of a queue or SNS topic whose YDB topic is shared.
// An empty value removes an attribute.
func (g *Guard) MayConfigure(c *Request, q *catalog.Queue, set map[string]string) error {
	if c.isFromNobody() {
		return errNobody
	}
	if !g.isShared(q) {
		return nil
	}
	return g.mayConfigureShared(c, q, set)
}

func (g *Guard) mayConfigureShared(c *Request, q *catalog.Queue, set map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		var err error
		switch {
		case name == api.AttrPolicy, slices.Contains(api.TopicSettingNames(), name):
			err = g.mayAdminister(c, q, name+" applies to all users of the YDB topic")
		case name == api.AttrRedrivePolicy && set[name] != "" && !entry.Is(q.Name):
			err = g.require(c, demand{action: "ReceiveMessage", name: q.Name}, copiesShared)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

const copiesShared = "a RedrivePolicy copies the messages of a shared YDB topic"

// MayChangePolicy checks the extra permissions needed to change the Policy if the YDB topic of q is shared.
func (g *Guard) MayChangePolicy(c *Request, q *catalog.Queue) error {
	return g.MayConfigure(c, q, map[string]string{api.AttrPolicy: ""})
}

// MayRedriveSubscription checks the extra permission needed to set a subscription's RedrivePolicy: sns:Subscribe, if
// the SNS topic shares its YDB topic.
func (g *Guard) MayRedriveSubscription(c *Request, topic *catalog.Queue, queue string) error {
	if c.isFromNobody() {
		return errNobody
	}
	if !g.isShared(topic) {
		return nil
	}
	name, _ := entry.Split(topic.Name)
	return g.require(c, demand{action: "sns:Subscribe", name: name, endpoint: queue}, copiesShared)
}

// MayChangeTags checks the extra permission needed to change the tags of q if its YDB topic is shared and its Policy
// has conditions on tags.
func (g *Guard) MayChangeTags(c *Request, q *catalog.Queue) error {
	if c.isFromNobody() {
		return errNobody
	}
	if !g.isShared(q) || !g.policyOf(q).UsesResourceTags() {
		return nil
	}
	return g.mayAdminister(c, q, "a Policy on a shared YDB topic depends on the tags")
}

// MayDelete keeps a caller from bypassing a Deny by deleting the queue or SNS topic that has it. If the YDB topic would
// stay, so would the protected messages, and the caller needs permission to configure the whole topic.
func (g *Guard) MayDelete(ctx context.Context, c *Request, q *catalog.Queue) error {
	if c.isFromNobody() {
		return errNobody
	}
	if topicPath(q) == "" || !g.policyOf(q).HasDeny() {
		return nil
	}

	const because = "the deletion removes a Deny from a shared YDB topic"
	if g.isShared(q) {
		return g.mayAdminister(c, q, because)
	}

	stays, err := g.opts.Catalog.OutlivedByTopic(ctx, q.Name)
	switch {
	case stays:
		return g.mayAdminister(c, q, because)
	case err != nil && g.mayAdminister(c, q, because) == nil: // This caller may delete the queue whether or not its topic stays.
		return nil
	}
	return err
}

// MayDropTopic reports whether a caller who may delete the queue q may also drop its YDB topic, which needs DeleteQueue
// on the topic's path. Policies need not be checked: a policy on that path would belong to another queue, whose
// consumer prevents the drop anyway.
func (g *Guard) MayDropTopic(c *Request, q *catalog.Queue) bool {
	if c.isFromNobody() {
		return false
	}
	path := topicPath(q)
	return path == q.Name || g.keyAllows(c, "DeleteQueue", path)
}

// policyOf returns the whole policy of q, including the statements that the current mode ignores.
func (g *Guard) policyOf(q *catalog.Queue) *policy.Policy {
	text := q.Attributes[api.AttrPolicy]
	if text == "" {
		return new(policy.Policy)
	}

	service, _ := g.Policies.resourceOf(q)
	compiled, _ := policy.Compile(service, text) // An invalid policy can still be evaluated.
	return compiled
}

// mayAdminister rejects a caller who may not configure the whole YDB topic of q.
func (g *Guard) mayAdminister(c *Request, q *catalog.Queue, because string) error {
	return g.require(c, demand{action: "SetQueueAttributes", name: topicPath(q), scope: wholeTopic}, because)
}

// require checks a permission that a request needs beyond its own action. The argument "because" explains in the
// error message why the permission is needed.
func (g *Guard) require(c *Request, d demand, because string) error {
	d.because = because
	return g.check(c, d)
}

// MayAddConsumer rejects a caller who may not create a queue on an existing YDB topic.
func (g *Guard) MayAddConsumer(c *Request, name string) error {
	if err := g.require(c, demand{action: "CreateQueue", name: name}, "the queue does not exist, and would be created automatically"); err != nil {
		return err
	}
	done, err := g.ReserveQueue(c, name)
	if err != nil {
		return err
	}
	done()
	return g.MayAddQueue(c, name, nil, ExistingTopic)
}
