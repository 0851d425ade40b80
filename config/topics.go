package config

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns/declared"
)

// SNSTopics are the topics that are created or updated at startup, with their subscriptions. They
// can be set only in the file.
type SNSTopics []declared.Topic

const topicsPath = "topics"

// Decode reads the node that Resolver passes.
func (t *SNSTopics) Decode(ctx *kong.DecodeContext) (err error) {
	*t, err = decodeList(ctx, "topics", decodeTopic)
	return err
}

func decodeTopic(node *yaml.Node) (t declared.Topic, err error) {
	err = eachKey(node, "name, attributes, tags and subscriptions of a topic", func(name, value *yaml.Node) (err error) {
		switch name.Value {
		case "name":
			t.Name, err = text(value)
		case "attributes":
			t.Attributes, err = textMap(value, resourceAttributeText)
		case "tags":
			t.Tags, err = textMap(value, text)
		case "subscriptions":
			t.Subscriptions, err = decodeItems(value, "subscriptions", decodeSubscription)
			return err
		default:
			return fmt.Errorf("%w; a topic has name, attributes, tags and subscriptions", unknownKey(name, "name", "attributes", "tags", "subscriptions"))
		}
		if err != nil {
			return fmt.Errorf("line %d: topic %q, key %q: %w", name.Line, t.Name, name.Value, err)
		}
		return nil
	})
	if err == nil && t.Name == "" {
		err = fmt.Errorf("line %d: the topic has no name", node.Line)
	}
	return t, err
}

func decodeSubscription(node *yaml.Node) (s declared.Subscription, err error) {
	err = eachKey(node, "queue and attributes of a subscription, such as {queue: jobs}", func(name, value *yaml.Node) (err error) {
		switch name.Value {
		case "queue":
			s.Queue, err = text(value)
		case "attributes":
			s.Attributes, err = textMap(value, subscriptionAttributeText)
		default:
			return fmt.Errorf("%w; a subscription has queue and attributes, such as RawMessageDelivery and FilterPolicy", unknownKey(name, "queue", "attributes"))
		}
		if err != nil {
			return fmt.Errorf("line %d: subscription of queue %q, key %q: %w", name.Line, s.Queue, name.Value, err)
		}
		return nil
	})
	if err == nil && s.Queue == "" {
		err = fmt.Errorf("line %d: the subscription has no queue", node.Line)
	}
	return s, err
}

// subscriptionAttributeText returns the value of a subscription's attribute as text. It rejects the numbers that JSON
// does not have, because YAML reads 01234 as 668, and a filter policy would silently match other messages.
func subscriptionAttributeText(n *yaml.Node) (string, error) {
	for value := range policyNodes(n) {
		if isNumber(value) && value != n && !json.Valid([]byte(value.Value)) {
			return "", fmt.Errorf("%.64s on line %d is ambiguous: quote it, or write it as a plain decimal number", value.Value, value.Line)
		}
	}
	return attributeText(n)
}

func (t SNSTopics) validate() error {
	if bad, ok := errors.AsType[*declared.Error](declared.Check(t)); ok {
		return &Error{Key: topicsPath, Value: bad.Topic, Err: bad.Err}
	}
	return nil
}
