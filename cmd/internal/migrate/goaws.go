package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// goAWSEnvironment is one top-level section of a GoAWS file.
type goAWSEnvironment struct {
	Region   string              `yaml:"Region"`
	Account  string              `yaml:"AccountId"`
	Defaults map[string]string   `yaml:"QueueAttributeDefaults"`
	Queues   []map[string]string `yaml:"Queues"`
	Topics   []goAWSTopic        `yaml:"Topics"`
	Other    map[string]any      `yaml:",inline"`
}

type goAWSTopic struct {
	Name          string              `yaml:"Name"`
	Subscriptions []goAWSSubscription `yaml:"Subscriptions"`
	Other         map[string]any      `yaml:",inline"`
}

type goAWSSubscription struct {
	Protocol string `yaml:"Protocol"`
	Queue    string `yaml:"QueueName"`
	Raw      bool   `yaml:"Raw"`
	Filter   string `yaml:"FilterPolicy"`
	// GoAWS uses EndPoint and TopicArn only for HTTP subscriptions.
	Endpoint string         `yaml:"EndPoint"`
	TopicARN string         `yaml:"TopicArn"`
	Other    map[string]any `yaml:",inline"`
}

// normalizeKeys gives the keys that are translated their usual spelling, because GoAWS ignores
// their case. The top level is left alone: it has the names of the environments.
func normalizeKeys(n *yaml.Node, depth int) {
	const keys = "Region AccountId QueueAttributeDefaults Queues Topics Name Subscriptions Protocol QueueName Raw FilterPolicy EndPoint TopicArn " +
		"VisibilityTimeout ReceiveMessageWaitTimeSeconds MaximumMessageSize MessageRetentionPeriod RedrivePolicy"
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && depth > 1 {
			for key := range strings.FieldsSeq(keys) {
				if strings.EqualFold(child.Value, key) {
					child.Value = key
				}
			}
		}
		normalizeKeys(child, depth+1)
	}
}

// readGoAWS translates a GoAWS file, whose queue keys are the names of SQS attributes.
func readGoAWS(text, environment string) (*Plan, error) {
	var all map[string]goAWSEnvironment
	var document yaml.Node
	err := yaml.Unmarshal([]byte(text), &document)
	if err == nil && !document.IsZero() {
		normalizeKeys(&document, 0)
		err = document.Decode(&all)
	}
	if err != nil {
		return nil, fmt.Errorf("not a GoAWS configuration: %q", err.Error())
	}
	names := slices.Sorted(maps.Keys(all))
	switch {
	case len(names) == 0:
		return nil, errors.New("the file is empty")
	case environment == "" && len(names) == 1:
		environment = names[0]
	case environment == "":
		environment = "Local"
	}
	env, ok := all[environment]
	if !ok {
		return nil, fmt.Errorf("there is no environment %q: choose one of %q with --environment", environment, names)
	}
	p := new(Plan)
	p.SetLocation(env.Region, env.Account)
	for _, keys := range env.Queues {
		p.Add(keys["Name"], env.attributes(keys), nil)
	}
	for _, topic := range env.Topics {
		env.addTopic(p, topic)
	}
	if len(env.Other) > 0 {
		p.Notef("server settings %q: see --listen, --public-url and --log-level", slices.Sorted(maps.Keys(env.Other)))
	}
	if others := slices.DeleteFunc(names, func(name string) bool { return name == environment }); len(others) > 0 {
		p.Notef("environments %q: choose one with --environment", others)
	}
	return p, nil
}

// attributes returns the attributes of a queue that has these keys.
func (env *goAWSEnvironment) attributes(keys map[string]string) map[string]string {
	attributes := map[string]string{}
	for _, from := range []map[string]string{env.Defaults, keys} {
		for key, value := range from {
			if key != "Name" && value != "0" { // GoAWS takes 0 for "not set"
				attributes[key] = value
			}
		}
	}
	return attributes
}

// addTopic adds a topic and, as GoAWS does, the queues that only its subscriptions name.
func (env *goAWSEnvironment) addTopic(p *Plan, topic goAWSTopic) {
	unknown := slices.Collect(maps.Keys(topic.Other))
	var subscriptions []declared.Subscription
	for _, s := range topic.Subscriptions {
		if s.Protocol != "" && !strings.EqualFold(s.Protocol, sns.Protocol) {
			p.Notef("topic %q: a subscription has the protocol %q, but sqsgate delivers only to queues", topic.Name, s.Protocol)
			continue
		}
		if s.Queue != "" && p.Find(s.Queue) == nil {
			p.Add(s.Queue, env.attributes(nil), nil)
		}
		attributes := map[string]string{}
		if s.Raw {
			attributes[sns.AttrRaw] = "true"
		}
		if s.Filter != "" {
			attributes[sns.AttrFilterPolicy] = s.Filter
		}
		subscriptions = append(subscriptions, declared.Subscription{Queue: s.Queue, Attributes: attributes})
		unknown = slices.AppendSeq(unknown, maps.Keys(s.Other))
	}
	if slices.Sort(unknown); len(unknown) > 0 {
		p.Notef("topic %q: unknown keys %q", topic.Name, slices.Compact(unknown))
	}
	p.addTopic(topic.Name, subscriptions)
}
