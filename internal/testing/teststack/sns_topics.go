package teststack

import (
	"maps"
	"slices"
	"strings"

	"sqsgate/codec"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
)

// SNS returns the service behind the SNS API. Calling it bypasses authorization and the validation of requests.
func (s *Stack) SNS() *topics.Service { return s.Server.Overview().SNS() }

// CreateSNSTopic creates an SNS topic through [Stack.SNS]. A name that ends in .fifo gets a FIFO topic.
func (s *Stack) CreateSNSTopic(name string, attributes Attributes) topics.Topic {
	s.T.Helper()
	topic, _, err := s.SNS().CreateTopic(s.T.Context(), name, strings.HasSuffix(name, ".fifo"), attributes, nil)
	testcheck.Must(s.T, err)
	return topic
}

// SubscribeRaw subscribes a queue with raw delivery. more holds names and values of further attributes.
func (s *Stack) SubscribeRaw(topic topics.Topic, queue string, more ...string) topics.Subscription {
	s.T.Helper()
	attributes := Attributes{"RawMessageDelivery": "true"}
	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	sub, _, err := s.SNS().Subscribe(s.T.Context(), topic.Name, queue, attributes)
	testcheck.Must(s.T, err)
	return sub
}

// PublishMessages writes messages to the YDB topic of an SNS topic, without the checks of the Publish action.
func (s *Stack) PublishMessages(topic topics.Topic, messages ...codec.Message) []partition.Result {
	s.T.Helper()
	list := make([]partition.Message, len(messages))
	for i := range messages {
		record, err := codec.Encode(&messages[i])
		testcheck.Must(s.T, err)
		list[i] = partition.Message{Group: messages[i].GroupID, Record: record}
	}

	results := s.Pool.Write(s.T.Context(), partition.Topic{Path: topic.Entry.Topic, FIFO: topic.FIFO}, list)
	for _, r := range results {
		testcheck.Must(s.T, r.Err)
	}
	return results
}

// Publish is like [Stack.PublishMessages] for messages that have only a body.
func (s *Stack) Publish(topic topics.Topic, bodies ...string) {
	s.T.Helper()
	messages := make([]codec.Message, len(bodies))
	for i, body := range bodies {
		messages[i].Body = []byte(body)
	}
	s.PublishMessages(topic, messages...)
}

// SubscriptionStatus returns what the admin API says about the subscription of a queue.
func (s *Stack) SubscriptionStatus(topic, queue string) topics.Status {
	s.T.Helper()
	overview, err := s.SNS().Overview(s.T.Context(), topic)
	testcheck.Must(s.T, err)

	for _, status := range overview.List {
		if status.Queue == queue {
			return status
		}
	}

	s.T.Fatalf("%s is not subscribed to %s", queue, topic)
	return topics.Status{}
}

// WantDeliveries checks the counters of a queue's subscription, and that it has no lag, no error and no expired message.
func (s *Stack) WantDeliveries(topic, queue string, delivered, filtered, deadLettered, dropped int64) {
	s.T.Helper()
	want := map[string]int64{"delivered": delivered, "filtered": filtered, "dead_lettered": deadLettered, "dropped": dropped, "expired": 0}
	if got := s.SubscriptionStatus(topic, queue); !maps.Equal(got.Outcomes, want) || *got.Lag != (topics.Lag{}) || got.LastError != "" {
		s.T.Errorf("%s: outcomes %v, lag %v, trouble %q; want %v", queue, got.Outcomes, got.Lag, got.LastError, want)
	}
}
