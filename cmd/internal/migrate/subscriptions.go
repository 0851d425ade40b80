package migrate

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// maxSubscriptions is the server's limit for one topic.
const maxSubscriptions = 1000

// Subscription is a subscription to an SNS topic as an endpoint describes it.
type Subscription struct {
	Protocol, Endpoint string
	Attributes         map[string]string
}

// translateSubscription returns the declaration of a subscription, or notes why it is left out.
func (p *Plan) translateSubscription(topic string, source Subscription) (declared.Subscription, bool) {
	if source.Protocol != sns.Protocol {
		// The note omits the endpoint, because a URL can contain a password.
		p.Lossf("topic %q: a subscription with the Protocol %.64q is left out: sqsgate delivers only to queues", topic, source.Protocol)
		return declared.Subscription{}, false
	}
	queue := p.findSource(source.Endpoint)
	if queue == nil {
		p.Lossf("topic %q: the subscription of %.300q is left out: %s", topic, source.Endpoint, p.whyMissing(source.Endpoint))
		return declared.Subscription{}, false
	}
	s := declared.Subscription{Queue: queue.Name, Attributes: map[string]string{}}
	for _, key := range slices.Sorted(maps.Keys(source.Attributes)) {
		value := source.Attributes[key]
		switch {
		case isImpliedInSubscription(key, value):
		case key == sns.AttrFilterPolicy || key == sns.AttrFilterPolicyScope:
			s.Attributes[key] = value // acceptedSubscriptions checks the two together
		case key == sns.AttrRedrivePolicy:
			p.setSubscriptionRedrive(topic, s, value)
		default:
			p.setSubscriptionAttribute(topic, s, key, value)
		}
	}
	return s, true
}

// isImpliedInSubscription reports whether an attribute is computed or has the default value.
func isImpliedInSubscription(key, value string) bool {
	switch key {
	case "SubscriptionArn", "TopicArn", "Owner", "Protocol", sns.AttrEndpoint, sns.AttrPrincipal,
		"PendingConfirmation", "ConfirmationWasAuthenticated", "EffectiveDeliveryPolicy":
		return true
	case sns.AttrRaw:
		return value == "" || strings.EqualFold(value, "false")
	case sns.AttrFilterPolicyScope:
		return value == "" || value == "MessageAttributes"
	}
	return value == "" || value == "{}" || value == "null"
}

// setSubscriptionRedrive sets a RedrivePolicy whose ARN the new server accepts.
func (p *Plan) setSubscriptionRedrive(topic string, s declared.Subscription, policy string) {
	arn := sns.DeadLetterARN(map[string]string{sns.AttrRedrivePolicy: policy})
	target := p.findSource(arn)
	if target == nil {
		p.Lossf("topic %q: the redrive policy of queue %q's subscription is left out: its dead-letter queue is %.300q, and %s",
			topic, s.Queue, arn, p.whyMissing(arn))
		return
	}
	if p.FromSqsgate && p.savedARN(arn) == arn {
		p.setSubscriptionAttribute(topic, s, sns.AttrRedrivePolicy, policy)
		return
	}

	text, _ := json.Marshal(map[string]string{"deadLetterTargetArn": p.arn(target.Name)}) // strings always encode
	p.setSubscriptionAttribute(topic, s, sns.AttrRedrivePolicy, string(text))
}

// setSubscriptionAttribute sets an attribute, or notes why sqsgate rejects it.
func (p *Plan) setSubscriptionAttribute(topic string, s declared.Subscription, key, value string) {
	alone := declared.Subscription{Queue: s.Queue, Attributes: map[string]string{key: value}}
	if err := alone.Check(topic); err != nil {
		p.Lossf("topic %q: %.64q of queue %q's subscription is left out: %.400q", topic, key, s.Queue, err.Error())
		return
	}
	s.Attributes[key] = value
}

// findSource returns the queue that has an ARN or a URL at the source, or nil. The ARN of another
// region or account names another queue, even if the name is the same.
func (p *Plan) findSource(address string) *Queue {
	if strings.HasPrefix(address, "http://") || strings.HasPrefix(address, "https://") { // some emulators accept URLs
		return p.Find(address[strings.LastIndexByte(address, '/')+1:])
	}
	if p.FromSqsgate { // It has one region and one account, under any name.
		return p.Find(p.savedName(address))
	}
	fields := strings.Split(address, ":")
	if len(fields) != 6 || !p.isSourceRegion(fields[3]) || fields[4] != p.sourceAccount {
		return nil
	}
	return p.Find(fields[5])
}

func (p *Plan) isSourceRegion(region string) bool {
	return region == p.sourceRegion || region == p.RequestedRegion || region == "elasticmq"
}

// whyMissing says why findSource finds no queue at an address.
func (p *Plan) whyMissing(address string) string {
	fields := strings.Split(address, ":")
	switch {
	case len(fields) != 6 || p.Find(fields[5]) == nil:
		return "that queue is not among the imported queues"
	case fields[4] != p.sourceAccount:
		return "that queue belongs to another account"
	}
	return "that queue is in another region; --from-region selects the region"
}

// acceptedSubscriptions returns the subscriptions that sqsgate accepts. One with an invalid filter
// policy is left out, because without the policy it would get every message.
func (p *Plan) acceptedSubscriptions(topic string, all []declared.Subscription) []declared.Subscription {
	var accepted []declared.Subscription
	subscribed := make(map[string]bool)
	for _, s := range all {
		queue := p.Find(s.Queue)
		if subscribed[s.Queue] { // A sqsgate can have a subscription for each name of a queue, with different filters.
			s.Queue += p.defaultSuffix
		}

		switch err := s.Check(topic); {
		case queue == nil:
			p.Lossf("topic %q: the subscription of queue %q is left out: the queue is not valid", topic, s.Queue)
		case err != nil:
			p.Lossf("topic %q: the subscription of queue %q is left out: %.400q", topic, s.Queue, err.Error())
		case subscribed[s.Queue]:
			p.Notef("topic %q: queue %q is subscribed twice; the first subscription is used", topic, s.Queue)
		case len(accepted) == maxSubscriptions:
			p.Lossf("topic %q: the subscription of queue %q is left out: a topic can have at most %d subscriptions", topic, s.Queue, maxSubscriptions)
		default:
			subscribed[s.Queue] = true
			accepted = append(accepted, s)
		}
	}
	return accepted
}
