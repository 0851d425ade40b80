package gateway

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
	source       string // the queue that acts for the caller, if any
	endpoint     string // the subscribed queue, if the action is sns:Subscribe and the call is not
	wholeTopic   bool   // the action configures all queues and SNS topics on the YDB topic
	because      string // why a shared YDB topic makes the call need it; "" for other demands
}

func (d *demand) onTopic() bool { return strings.HasPrefix(d.action, sns.ActionPrefix) }

// qualified returns an action as policies name it.
func qualified(action string) string {
	if strings.HasPrefix(action, sns.ActionPrefix) {
		return action
	}
	return "sqs:" + action
}

// authorize rejects a caller who may not call an action, such as SendMessage or sns:Publish, on a queue or
// topic. Work that the server does on a caller's behalf needs the same permissions as a direct call. A nil
// call may do everything.
func (g *guard) authorize(c *call, action, name string) error {
	return g.check(c, demand{action: action, name: name})
}

// check makes every decision on a call.
func (g *guard) check(c *call, d demand) error {
	named, own, err := g.keyRights(c, d.action, d.name)
	if err != nil {
		return err
	}
	allowed := own
	if g.applies(c) {
		decision, reason, err := g.decideCached(c, &d, named)
		if err == nil && decision != own {
			g.report("request", decision, reason)
		}
		if g.enforced() {
			if err != nil {
				return err
			}
			allowed = decision
			if !allowed {
				c.event.policy = cmp.Or(c.event.policy, reason)
			}
		}
	}
	if allowed {
		return nil
	}
	return g.denial(c, d, named, own)
}

// denial returns the error for a demand that is not met. named and own are the results of keyRights.
func (g *guard) denial(c *call, d demand, named, own bool) error {
	resource := g.arn(d)
	switch {
	case own: // other callers must not learn that the resource exists
		resource += " with an explicit deny in a resource-based policy"
		if !d.onTopic() && g.isShared(&catalog.Queue{Name: g.canonical(d.name)}) {
			resource += " on its YDB topic"
		}
	case named:
		resource += " and on the other queues and topics that share its YDB topic" + g.missingRight(d)
	case !c.event.sns && d.because == "":
		return denied(resource)
	}
	if d.because != "" {
		resource += ", which is needed because " + d.because
	}
	return g.opts.notAuthorized(c, qualified(d.action), resource)
}

// missingRight names the right that would cover all that a demand writes to, as a remark in a denial.
func (g *guard) missingRight(d demand) string {
	q := catalog.Queue{Name: d.name}
	if d.onTopic() {
		q, _, _ = g.opts.Catalog.SNS().Look(entry.Topic(d.name))
	}

	path := topicPath(&q)
	if path == "" { // the SNS topic has just been deleted
		return ""
	}
	return " (the missing right is sqs:SendMessage on " + g.names.ARN(path) + ", which covers all consumers)"
}

// keyRights reports whether the caller's own rights cover an action on the named queue or topic, and whether
// they cover all that the action reaches.
func (g *guard) keyRights(c *call, action, name string) (named, all bool, err error) {
	if !g.keyAllows(c, action, name) {
		return false, false, nil
	}
	all, err = g.keyCoversOthers(c, action, name)
	return true, all, err
}

// arn returns the ARN of the queue or topic of a demand.
func (g *guard) arn(d demand) string {
	if d.onTopic() {
		return sns.TopicARN(g.opts.Region, g.opts.Account, d.name)
	}
	return g.names.ARN(d.name)
}

// keyAllows reports whether the caller's own rights cover an action on the queue or topic of that name.
func (g *guard) keyAllows(c *call, action, name string) bool {
	switch {
	case c == nil || c.caller == nil:
		return true
	case strings.HasPrefix(action, sns.ActionPrefix):
		return c.caller.AllowsTopic(action, name)
	}
	canonical := g.canonical(name)
	if c.caller.Allows(action, canonical) {
		return true
	}
	// Only a prefix that spells out the default consumer names its queue. "orders@" does not cover orders.
	return c.caller.AllowsAction(action) && c.caller.HasQueuePrefix(canonical+"@"+g.opts.DefaultConsumer)
}

// canonical returns the name of a queue without the default consumer.
func (g *guard) canonical(name string) string {
	if path, consumer := api.SplitName(name); consumer == g.opts.DefaultConsumer {
		return path
	}
	return name
}
