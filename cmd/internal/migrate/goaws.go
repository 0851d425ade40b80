package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/yamlalias"
)

// goAWSEnvironment is one top-level section of a GoAWS file.
type goAWSEnvironment struct {
	Region   string                 `yaml:"Region"`
	Account  string                 `yaml:"AccountId"`
	Defaults map[string]yaml.Node   `yaml:"QueueAttributeDefaults"`
	Queues   []map[string]yaml.Node `yaml:"Queues"`
	Topics   []goAWSTopic           `yaml:"Topics"`
	Other    map[string]any         `yaml:",inline"`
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
// their case. The top level keeps its case: it has the names of the environments. Of keys that are
// repeated, the last is kept, as in GoAWS.
func (p *Plan) normalizeKeys(n *yaml.Node, depth int) {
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
		p.normalizeKeys(child, depth+1)
	}
	seen := map[string]bool{}
	for i := len(n.Content) - 2; n.Kind == yaml.MappingNode && i >= 0; i -= 2 {
		key := n.Content[i].Value
		if seen[key] {
			p.Notef("line %d: %q is left out: a later line sets it again", n.Content[i].Line, key)
			n.Content = slices.Delete(n.Content, i, i+2)
		}
		seen[key] = true
	}
}

// readGoAWS translates a GoAWS file, whose queue keys are the names of SQS attributes.
func readGoAWS(text, environment string) (*Plan, error) {
	plan := new(Plan)
	var all map[string]goAWSEnvironment
	var document yaml.Node
	err := yaml.Unmarshal([]byte(strings.ToValidUTF8(text, "\uFFFD")), &document)
	if err == nil && !document.IsZero() {
		if err := yamlalias.Check(&document, maxFileBytes); err != nil {
			return nil, err
		}
		plan.normalizeKeys(&document, 0)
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
	plan.SetLocation(env.Region, env.Account)
	if env.Account == "" || env.Region == "" {
		plan.Notef("Region or AccountId is not set: ARNs become %s", plan.arn("NAME"))
	}
	defaults := plan.goAWSAttributes("QueueAttributeDefaults", env.Defaults, nil)
	if defaults[api.AttrMaximumMessageSize] == "" {
		plan.Notef("QueueAttributeDefaults has no MaximumMessageSize: the default is 1 MiB instead of 256 KiB")
	}
	for _, keys := range env.Queues {
		name := scalar(keys["Name"])
		plan.Add(name, plan.goAWSAttributes(fmt.Sprintf("queue %q", name), keys, defaults), nil)
	}
	for _, topic := range env.Topics {
		plan.addGoAWSTopic(topic, defaults)
	}
	if slices.ContainsFunc(plan.Queues, func(q *Queue) bool { return api.IsFIFOName(q.Name) }) {
		plan.Notef("FIFO queues always deduplicate, whatever EnableDuplicates says, and need a MessageDeduplicationId or ContentBasedDeduplication")
	}
	if len(env.Other) > 0 {
		plan.Notef("the settings %q are left out; for addresses, see --listen and --public-url", slices.Sorted(maps.Keys(env.Other)))
	}
	if others := slices.DeleteFunc(names, func(name string) bool { return name == environment }); len(others) > 0 {
		plan.Notef("the environments %q are left out; choose one with --environment", others)
	}
	return plan, nil
}

// scalar returns the text of a node, or "" if it is a section or a list.
func scalar(n yaml.Node) string {
	var text string
	_ = n.Decode(&text) // text stays empty
	return text
}

// goAWSAttributes returns the defaults together with the attributes in keys. where names the keys in notes.
func (p *Plan) goAWSAttributes(where string, keys map[string]yaml.Node, defaults map[string]string) map[string]string {
	known := []string{api.AttrVisibilityTimeout, api.AttrWait, api.AttrMaximumMessageSize, api.AttrRetention, api.AttrRedrivePolicy}
	attributes := map[string]string{}
	maps.Copy(attributes, defaults)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		value := scalar(keys[key])
		_, err := api.CheckQueueAttributes(map[string]string{key: value}, attributes, true)
		switch {
		case key == "Name" || value == "0": // GoAWS takes 0 for "not set"
		case value == "":
			p.Lossf("%s: %q is left out: its value is not a text or a number", where, key)
		case slices.Contains(known, key):
			attributes[key] = value
		case err != nil:
			p.Notef("%s: %q is left out: GoAWS ignores it too", where, key)
		default:
			p.Notef("%s: %q is taken as an SQS attribute, although GoAWS ignores it", where, key)
			attributes[key] = value
		}
	}
	return attributes
}

// addGoAWSTopic adds a topic and, as GoAWS does, the queues that only its subscriptions name.
func (p *Plan) addGoAWSTopic(topic goAWSTopic, defaults map[string]string) {
	unknown := slices.Collect(maps.Keys(topic.Other))
	var subscriptions []declared.Subscription
	for _, s := range topic.Subscriptions {
		// GoAWS takes any protocol but HTTP for sqs.
		lacksQueue := s.Protocol != "" && s.Queue == ""
		if strings.Contains(s.Protocol, "http") || lacksQueue {
			p.Lossf("topic %q: a subscription with the Protocol %q is left out: sqsgate delivers only to queues", topic.Name, s.Protocol)
			continue
		}
		if s.Queue != "" && p.Find(s.Queue) == nil {
			p.Add(s.Queue, defaults, nil)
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
	slices.Sort(unknown)
	if len(unknown) > 0 {
		p.Notef("topic %q: %q are left out: GoAWS ignores them too", topic.Name, slices.Compact(unknown))
	}
	p.addTopic(topic.Name, subscriptions)
}
