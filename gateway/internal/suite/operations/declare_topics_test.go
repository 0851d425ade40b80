package operations_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDeclareTopics(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	const arn = teststack.TopicARNPrefix + "orders"
	billing := s.CreateQueue("billing", nil)
	s.CreateQueue("kept", nil)
	testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{{
		Name: "orders", Attributes: map[string]string{"DisplayName": "old", "TracingConfig": "Active"}, Tags: map[string]string{"kept": "1", "team": "old"},
		Subscriptions: []declared.Subscription{
			{Queue: "billing", Attributes: map[string]string{"RawMessageDelivery": "true", "FilterPolicy": `{"kind":["old"]}`}},
			{Queue: "kept"},
		},
	}}))
	subscriptions := func() []string { return s.CallSNS("ListSubscriptions").Texts["SubscriptionArn"] }
	before := subscriptions()

	// The nested policy is valid only together with its scope.
	all := []declared.Topic{{Name: "events.fifo"}, {
		Name: "orders", Attributes: map[string]string{"DisplayName": "new"}, Tags: map[string]string{"team": "new"},
		Subscriptions: []declared.Subscription{
			{Queue: "billing", Attributes: map[string]string{"FilterPolicyScope": "MessageBody", "FilterPolicy": `{"order":{"paid":[true]}}`}},
		},
	}}
	testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, all))
	testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, all)) // as at the next start

	if after := subscriptions(); len(after) != 2 || !slices.Equal(after, before) {
		t.Errorf("the subscriptions changed from %q to %q", before, after)
	}
	attributes := s.CallSNS("GetTopicAttributes", "TopicArn", arn).Texts["value"]
	if !slices.Contains(attributes, "new") || !slices.Contains(attributes, "Active") {
		t.Errorf("the attributes have the values %q", attributes)
	}
	if tags := s.CallSNS("ListTagsForResource", "ResourceArn", arn); tags.Text("Key") != "kept,team" || tags.Text("Value") != "1,new" {
		t.Errorf("tags: %v", tags.Texts)
	}
	s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"events.fifo", "Message", "m", "MessageGroupId", "g", "MessageDeduplicationId", "d")
	for _, body := range []string{`{"order":{"paid":false}}`, `{"order":{"paid":true}}`} {
		s.CallSNS("Publish", "TopicArn", arn, "Message", body)
	}
	var bodies []string
	for _, m := range s.Receive(billing, nil) {
		bodies = append(bodies, teststack.Text(m["Body"]))
	}
	if diff := cmp.Diff([]string{`{"order":{"paid":true}}`}, bodies); diff != "" {
		t.Error(diff)
	}
}

func TestDeclareTopicsRejects(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	testcheck.Must(t, s.Server.Declarer().Declare(t.Context(), []declare.Queue{{Name: "q"}}))
	testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{{Name: "t.fifo"}}))
	deadLetter := func(arn string) declared.Topic {
		policy := map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"` + arn + `"}`}
		return declared.Topic{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q", Attributes: policy}}}
	}
	for want, topic := range map[string]declared.Topic{
		`subscription of queue "typo": the queue "typo" does not exist`: {Name: "t", Subscriptions: []declared.Subscription{{Queue: "typo"}}},
		`the queue "dead" does not exist`:                               deadLetter("arn:aws:sqs:us-east-1:000000000000:dead"),
		"this server's account is 000000000000":                         deadLetter("arn:aws:sqs:us-east-1:111111111111:dead"),
		"deadLetterTargetArn is an invalid arn":                         deadLetter("dead"),
		"is below":                                                      {Name: "t.fifo", Attributes: teststack.Attributes{"YdbMinActivePartitions": "4", "YdbMaxActivePartitions": "2"}},
		"absent":                                                        {Name: "feed", Attributes: map[string]string{"YdbTopic": "absent"}},
	} {
		err := s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{topic})
		if bad, ok := errors.AsType[*declared.Error](err); !ok || bad.Topic != topic.Name || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", topic, err, want)
		}
	}
}
