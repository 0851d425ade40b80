package auth

import (
	"cmp"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// demand is a permission that a call needs.
type demand struct {
	action, name string
	source       string // the queue that policies see as aws:SourceArn, if any
	endpoint     string // the subscribed queue, if a request other than Subscribe needs sns:Subscribe
	scope        scope
	because      string // why a shared YDB topic requires this extra permission; "" for other demands
}

// scope is what an action affects.
type scope uint8

const (
	oneResource scope = iota
	wholeTopic        // the action configures all queues and SNS topics on the YDB topic
)

// coverage is how much of a demand the caller's access key allows.
type coverage uint8

const (
	coversNothing coverage = iota
	// coversResource covers the named queue or SNS topic, but not the others that would get the written messages through
	// a shared YDB topic.
	coversResource
	coversAll
)

func (d *demand) onTopic() bool { return strings.HasPrefix(d.action, sns.ActionPrefix) }

// qualified returns an action with its service prefix, as policies spell it.
func qualified(action string) string {
	if strings.HasPrefix(action, sns.ActionPrefix) {
		return action
	}
	return "sqs:" + action
}

// Authorize rejects a caller who may not call an action, such as SendMessage or sns:Publish, on a queue or topic.
// Work that the server does on a caller's behalf needs the same permissions as a direct call.
func (g *Guard) Authorize(c *Request, action, name string) error {
	return g.check(c, demand{action: action, name: name})
}

// check returns an error unless the caller has the permission d, according to its access key and any enforced policies.
func (g *Guard) check(c *Request, d demand) error {
	if c.isFromNobody() {
		return errNobody
	}
	key, err := g.keyCoverage(c, d.action, d.name)
	if err != nil {
		return err
	}

	v := verdict{allowed: key == coversAll}
	if g.appliesAllows(c) || (v.allowed && g.applies(c)) {
		byKey := v
		if v, err = g.decideCached(c, &d, key); err != nil {
			return err
		}
		if v.allowed != byKey.allowed {
			g.report("request", v)
		}
	}
	g.previewRequest(c, &d, key, v)

	if v.allowed {
		return nil
	}
	c.PolicyDenial = cmp.Or(c.PolicyDenial, v.reason)
	return g.denial(c, d, key)
}

// denial returns the AccessDenied error for the missing permission d. Its wording depends on what the caller's access
// key covers.
func (g *Guard) denial(c *Request, d demand, key coverage) error {
	resource := g.arn(d)
	switch {
	case key == coversAll: // a caller whose key lacks the permission must not learn that the resource exists
		resource += " with an explicit deny in a resource-based policy"
		if !d.onTopic() && g.isShared(&catalog.Queue{Name: g.Canonical(d.name)}) {
			resource += " on its YDB topic"
		}
	case key == coversResource:
		resource += " and on the other queues and topics that share its YDB topic" + g.missingRight(d)
	case !c.SNS && d.because == "":
		return Denied(resource)
	}
	if d.because != "" {
		resource += ", which is needed because " + d.because
	}
	return g.NotAuthorized(c, qualified(d.action), resource)
}

// missingRight returns a hint for an AccessDenied message. It names the one permission that would allow writing to
// every queue on the YDB topic of d.
func (g *Guard) missingRight(d demand) string {
	q := catalog.Queue{Name: d.name}
	if d.onTopic() {
		q, _, _ = g.opts.Catalog.SNS().Cached(entry.Topic(d.name))
	}

	path := topicPath(&q)
	if path == "" { // the SNS topic has just been deleted
		return ""
	}
	return " (the missing right is sqs:SendMessage on " + g.names.ARN(path) + ", which covers all consumers)"
}

// keyCoverage checks an action on the named queue or SNS topic against the caller's access key. It ignores policies.
func (g *Guard) keyCoverage(c *Request, action, name string) (coverage, error) {
	if !g.keyAllows(c, action, name) {
		return coversNothing, nil
	}
	coversOthers, err := g.keyCoversOthers(c, action, name)
	if err != nil || !coversOthers {
		return coversResource, err
	}
	return coversAll, nil
}

func (g *Guard) arn(d demand) string {
	if d.onTopic() {
		return sns.TopicARN(g.opts.Region, g.opts.Account, d.name)
	}
	return g.names.ARN(d.name)
}

// keyAllows reports whether the caller's access key allows an action on the named queue or SNS
// topic. It ignores policies.
func (g *Guard) keyAllows(c *Request, action, name string) bool {
	caller := c.principal()
	if caller.NeedsNoKey() || strings.HasPrefix(action, sns.ActionPrefix) {
		return caller.Allows(action, name)
	}
	canonical := g.Canonical(name)
	if caller.Allows(action, canonical) {
		return true
	}
	// An access key may also list the queue as "orders@<default consumer>". That must be spelled in full: the prefix
	// "orders@" does not cover the queue orders.
	return caller.allowsAction(action) && caller.key.ListsQueue(canonical+"@"+g.opts.DefaultConsumer)
}

// Canonical removes the suffix "@<default consumer>" from a queue name.
func (g *Guard) Canonical(name string) string {
	if path, consumer := api.SplitName(name); consumer == g.opts.DefaultConsumer {
		return path
	}
	return name
}

// MayCall is an early check that the caller may call the action on at least one queue or topic. If a resource policy
// could grant the action, MayCall returns true and leaves the decision to the later check of that resource.
func (g *Guard) MayCall(c *Request) bool {
	if c.isFromNobody() {
		return false
	}

	switch c.Action {
	case "ListQueues", "CreateQueue", "sns:ListTopics", "sns:ListSubscriptions", "sns:CreateTopic":
	default:
		if g.evaluatesAllows(c) {
			return true
		}
	}
	return c.Caller.allowsAction(c.Action)
}

// Denied returns the AccessDenied error that names only the resource.
func Denied(resource string) error {
	return api.Errorf(api.AccessDenied, "Access to the resource %.256s is denied.", resource)
}

// NotAuthorized returns an AccessDenied error that names the caller, the action and the resource.
func (g *Guard) NotAuthorized(c *Request, action, resource string) error {
	return api.Errorf(api.AccessDenied, "User: %s is not authorized to perform: %s on resource: %s", g.CallerARN(c), action, resource)
}

// CallerARN returns the IAM ARN of the caller. A caller without an access key is the account's root.
func (g *Guard) CallerARN(c *Request) string {
	resource := "root"
	if !c.principal().NeedsNoKey() {
		resource = "user/" + c.Sender()
	}
	return "arn:aws:iam::" + g.opts.Account + ":" + resource
}
