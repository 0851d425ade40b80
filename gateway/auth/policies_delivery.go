package auth

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
)

// DeliveryDenial predicts why the queue's policy would deny deliveries from the SNS topic. It returns "" if they are
// allowed or the queue is unknown. find returns the policy and the tags that a queue will have, and false if it is
// unknown.
func (p *Policies) DeliveryDenial(topic, queue string, find func(name string) (catalog.Queue, bool)) string {
	if p.opts.Policies == ModeOff {
		return ""
	}

	p = p.previewed()
	queue = p.CanonicalName(queue)
	q, known := find(queue)
	if !known {
		return ""
	}
	own, delivery := p.deliveryTo(topic, &q)
	if s := own.Denies(delivery); s != nil {
		return explain(delivery, s.Name, "denies")
	}

	path, _ := api.SplitName(queue)
	whole, _ := find(path)
	inherited, indirect := p.deliveryTo(topic, &whole)
	if s := inherited.Denies(indirect); s != nil {
		return explain(indirect, s.Name, "denies")
	}

	switch {
	case p.opts.Policies == ModeDeny, own.Allows(delivery) != nil:
		return ""
	case p.opts.Catalog == nil:
		return explain(delivery, "no declared statement", "allows")
	}
	return explain(delivery, "no statement", "allows")
}

// deliveryTo returns the policy of q, and the policy.Request for an SNS delivery to it.
func (p *Policies) deliveryTo(topic string, q *catalog.Queue) (*policy.Policy, *policy.Request) {
	o := p.opts
	return p.compiledOf(q), &policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: sns.TopicARN(o.Region, o.Account, topic),
		Account: o.Account, Region: o.Region, Time: o.Now(), Secure: true,
		Resource: p.queueARN(q.Name), ResourceTags: q.Tags, Constants: p.constants,
	}
}
