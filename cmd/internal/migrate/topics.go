package migrate

import (
	"slices"

	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// addTopic adds an SNS topic with those of its subscriptions that sqsgate accepts. A subscription
// with an invalid filter policy is left out, because without the policy it would get every message.
func (p *Plan) addTopic(name string, subscriptions []declared.Subscription) {
	if !sns.ValidName(name) {
		p.Notef("topic %q is left out: the name is not valid", name)
		return
	}
	if slices.ContainsFunc(p.Topics, func(t declared.Topic) bool { return t.Name == name }) {
		p.Notef("topic %q: it is defined twice; the first definition is used", name)
		return
	}
	t := declared.Topic{Name: name}
	subscribed := make(map[string]bool)
	for _, s := range subscriptions {
		switch err := s.Check(name); {
		case p.Find(s.Queue) == nil:
			p.Notef("topic %q: the subscription of queue %q is left out: the queue is not valid", name, s.Queue)
		case err != nil:
			p.Notef("topic %q: the subscription of queue %q is left out: %q", name, s.Queue, err.Error())
		case subscribed[s.Queue]:
			p.Notef("topic %q: queue %q is subscribed twice; the first subscription is used", name, s.Queue)
		default:
			subscribed[s.Queue] = true
			t.Subscriptions = append(t.Subscriptions, s)
		}
	}
	p.Topics = append(p.Topics, t)
}
