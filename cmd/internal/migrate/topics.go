package migrate

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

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
		p.Notef("topic %q: its tags are left out: %q", t.Name, err.Error())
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
		p.Notef("topic %.300q is left out: the name is not valid", name)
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
		if source.isImplied(key) {
			continue
		}
		if key == sns.AttrYdbTopic {
			p.Notef("topic %q: %q is left out: add it if the new server has the YDB topic %.300q too", name, key, value)
			continue
		}
		if _, err := sns.CheckTopicAttributes(name, map[string]string{key: value}, nil); err != nil {
			p.Notef("topic %q: %.64q is left out: %.400q", name, key, err.Error())
			continue
		}
		attributes[key] = value
	}
	if attributes[sns.AttrPolicy] != "" {
		p.Notef("topic %q: its Policy is stored, but sqsgate enforces it only with --auth-policies enforce", name)
	}
	if attributes["KmsMasterKeyId"] != "" {
		p.Notef("topic %q: its KmsMasterKeyId is stored, but sqsgate does not encrypt messages", name)
	}
	return attributes
}

// isImplied reports whether an attribute is computed, follows from the name, or has the default value.
func (t Topic) isImplied(key string) bool {
	value := t.Attributes[key]
	switch key {
	case "TopicArn", "Owner", "EffectiveDeliveryPolicy", "BeginningArchiveTime", sns.AttrFifoTopic,
		"SubscriptionsConfirmed", "SubscriptionsPending", "SubscriptionsDeleted":
		return true
	case sns.AttrContentBased:
		return value == "" || strings.EqualFold(value, "false")
	case sns.AttrPolicy:
		return value == "" || t.hasDefaultPolicy()
	}
	return value == ""
}

// hasDefaultPolicy reports whether the Policy is the one that every new topic gets. Its actions are
// not compared, because servers list different ones.
func (t Topic) hasDefaultPolicy() bool {
	fresh := sns.Topic{ARN: t.ARN, Owner: t.Attributes["Owner"]}
	want := statementsWithoutActions(fresh.Describe(0)[sns.AttrPolicy])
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
