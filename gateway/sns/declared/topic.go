package declared

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

// Topic is an SNS topic that must exist with at least these attributes, tags and subscriptions.
type Topic struct {
	Name          string            `yaml:"name"`
	Attributes    map[string]string `yaml:"attributes,omitempty"`
	Tags          map[string]string `yaml:"tags,omitempty"`
	Subscriptions []Subscription    `yaml:"subscriptions,omitempty"`
}

// Subscription is a queue's subscription that must exist with at least these attributes.
type Subscription struct {
	Queue      string            `yaml:"queue"` // the queue's name, not its URL or ARN
	Attributes map[string]string `yaml:"attributes,omitempty"`
}

// Error reports a topic that cannot be created or updated as declared.
type Error struct {
	Topic string
	Err   error
}

func (e *Error) Error() string { return fmt.Sprintf("topic %q: %v", e.Topic, e.Err) }

func (e *Error) Unwrap() error { return e.Err }

// Check returns an *Error for the first repeated name, or else for the first invalid topic.
func Check(all []Topic) error {
	seen := make(map[string]bool, len(all))
	for _, t := range all { // Check for repeated names first, because later errors identify a topic only by its name.
		if seen[t.Name] {
			return &Error{t.Name, errors.New("it is declared twice")}
		}
		seen[t.Name] = true
	}
	for _, t := range all {
		if err := t.check(); err != nil {
			return &Error{t.Name, err}
		}
	}
	return nil
}

// Request returns the CreateTopic request. A name that ends in .fifo implies FifoTopic.
func (t *Topic) Request() *sns.CreateTopicRequest {
	attributes := map[string]string{}
	if sns.IsFIFO(t.Name) {
		attributes[sns.AttrFifoTopic] = "true"
	}
	maps.Copy(attributes, t.Attributes)
	return &sns.CreateTopicRequest{Name: t.Name, Attributes: attributes, Tags: t.Tags}
}

func (t *Topic) check() error {
	if !sns.ValidName(t.Name) {
		return fmt.Errorf("the name must have 1 to %d letters, digits, hyphens and underscores, and may end in .fifo", sns.MaxNameLength)
	}
	if _, err := sns.CheckNewTopic(t.Name, t.Request().Attributes); err != nil {
		return err
	}
	if err := sns.CheckTags(t.Tags, nil); err != nil {
		return err
	}
	seen := make(map[string]bool, len(t.Subscriptions))
	for _, s := range t.Subscriptions {
		if seen[s.Queue] {
			return s.Wrap(errors.New("it is declared twice"))
		}
		seen[s.Queue] = true
		if err := s.Check(t.Name); err != nil {
			return s.Wrap(err)
		}
	}
	return nil
}

// Check validates a subscription to the topic of that name.
func (s *Subscription) Check(topic string) error {
	if !api.ValidName(s.Queue) {
		return errors.New("want the name of a queue, without its URL or ARN: letters, digits, hyphens and underscores")
	}
	stored, err := sns.CheckSubscriptionAttributes(s.Attributes, nil)
	if err != nil {
		return err
	}
	arn := sns.DeadLetterARN(stored)
	return sns.CheckEndpoint(topic, s.Queue, arn[strings.LastIndexByte(arn, ':')+1:])
}

// Wrap names the subscription in an error.
func (s *Subscription) Wrap(err error) error {
	return fmt.Errorf("subscription of queue %.200q: %w", s.Queue, err)
}

// MissingQueue returns the error for a subscription whose queue or dead-letter queue does not exist.
func MissingQueue(name string) error {
	return sns.Errorf(sns.NotFound, "the queue %q does not exist: declare it under queues", name)
}
