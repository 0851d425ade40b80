package migrate

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// Topic is an SNS topic as an endpoint describes it.
type Topic struct {
	ARN              string
	Attributes, Tags map[string]string
	Subscriptions    []Subscription
}

// TopicName returns the name in a topic's ARN.
func TopicName(arn string) string { return nameOfARN(arn) }

// AddTopic adds a topic with those of its attributes, tags and subscriptions that sqsgate accepts.
// Call it once all queues are added, and only for a name that AdmitTopic has accepted.
func (p *Plan) AddTopic(source Topic) {
	t := declared.Topic{Name: TopicName(source.ARN), Tags: source.Tags}
	t.Attributes = p.topicAttributes(t.Name, source)
	if err := sns.CheckTags(t.Tags, nil); err != nil {
		p.Lossf("topic %q: its tags are left out: %q", t.Name, err.Error())
		t.Tags = nil
	}
	var subscriptions []declared.Subscription
	for _, s := range source.Subscriptions {
		if translated, ok := p.translateSubscription(t.Name, s); ok {
			subscriptions = append(subscriptions, translated)
		}
	}
	t.Subscriptions = p.acceptedSubscriptions(t.Name, subscriptions)
	p.Topics = append(p.Topics, t)
}

// addTopic adds a topic of a file with those of its subscriptions that sqsgate accepts.
func (p *Plan) addTopic(name string, subscriptions []declared.Subscription) {
	if p.AdmitTopic(name) {
		p.Topics = append(p.Topics, declared.Topic{Name: name, Subscriptions: p.acceptedSubscriptions(name, subscriptions)})
	}
}

// AdmitTopic reports whether a topic of that name can be added, and otherwise notes why not.
func (p *Plan) AdmitTopic(name string) bool {
	if !sns.ValidName(name) {
		p.Lossf("topic %.300q is left out: the name is not valid", name)
		return false
	}
	if slices.ContainsFunc(p.Topics, func(t declared.Topic) bool { return t.Name == name }) {
		p.Notef("topic %q: it is defined twice; the first definition is used", name)
		return false
	}
	return true
}

// topicAttributes returns the attributes of a topic that must be declared.
func (p *Plan) topicAttributes(name string, source Topic) map[string]string {
	attributes := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(source.Attributes)) {
		value := source.Attributes[key]
		if source.isImplied(key, p.FromSqsgate) {
			continue
		}
		if err := checkTopicAttribute(name, key, value); err != nil {
			p.Lossf("topic %q: %.64q is left out: %.400q", name, key, err.Error())
			continue
		}
		attributes[key] = value
	}
	if path := attributes[sns.AttrYdbTopic]; path != "" {
		p.reconcileYdbTopic(name, path, attributes)
	}
	if attributes[sns.AttrPolicy] != "" {
		p.Notef("topic %q: its Policy is stored, but sqsgate enforces it in full only with --auth-policies enforce", name)
	}
	if attributes["KmsMasterKeyId"] != "" {
		p.Notef("topic %q: its KmsMasterKeyId is stored, but sqsgate does not encrypt messages", name)
	}
	return attributes
}

// checkTopicAttribute checks one attribute of a new topic.
func checkTopicAttribute(name, key, value string) error {
	alone := map[string]string{key: value}
	if key == sns.AttrYdbTopic || key == api.AttrDefaultGroup { // They can be set only at creation.
		return declared.Check([]declared.Topic{{Name: name, Attributes: alone}})
	}

	_, err := sns.CheckTopicAttributes(name, alone, nil)
	return err
}

// isImplied reports whether an attribute is computed, follows from the name, or has the default value.
func (t Topic) isImplied(key string, fromSqsgate bool) bool {
	value := t.Attributes[key]
	switch key {
	case "TopicArn", "Owner", "EffectiveDeliveryPolicy", "BeginningArchiveTime", sns.AttrFifoTopic,
		"SubscriptionsConfirmed", "SubscriptionsPending", "SubscriptionsDeleted":
		return true
	case sns.AttrContentBased:
		return value == "" || strings.EqualFold(value, "false")
	case sns.AttrPolicy:
		return value == "" || t.hasDefaultPolicy(fromSqsgate)
	}
	return value == ""
}

// hasDefaultPolicy reports whether the Policy is the one that every new topic gets. Its actions are
// compared only for a sqsgate, because other servers list different ones.
func (t Topic) hasDefaultPolicy(fromSqsgate bool) bool {
	fresh := sns.Topic{ARN: t.ARN, Owner: t.Attributes["Owner"]}
	initial := fresh.Describe(0)[sns.AttrPolicy]
	if fromSqsgate {
		return t.Attributes[sns.AttrPolicy] == initial
	}

	want := statementsWithoutActions(initial)
	got := statementsWithoutActions(t.Attributes[sns.AttrPolicy])
	return got != nil && reflect.DeepEqual(got, want)
}

// statementsWithoutActions returns nil unless the policy has a list of statements.
func statementsWithoutActions(policy string) []map[string]any {
	var document struct{ Statement []map[string]any }
	if json.Unmarshal([]byte(policy), &document) != nil {
		return nil
	}
	for _, statement := range document.Statement {
		delete(statement, "Action")
	}
	return document.Statement
}
