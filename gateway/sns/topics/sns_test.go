package topics_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/teststack"
)

// The Version parameter selects the service, also for the actions that both have.
func TestSNSRouting(t *testing.T) {
	t.Parallel()
	s := teststack.New(t, teststack.Options{})
	const sns, sqs = "http://sns.amazonaws.com/doc/2010-03-31/", "http://queue.amazonaws.com/doc/2012-11-05/"
	for _, test := range []struct{ action, version, namespace, want string }{
		{"ListTopics", "2010-03-31", sns, "200"},
		{"ListTopics", "", sns, "200"},
		{"ListTopics", "2012-11-05", sqs, "400 InvalidAction"},
		{"AddPermission", "2010-03-31", sns, "400 InvalidParameter Invalid parameter: TopicArn"},
		{"AddPermission", "2012-11-05", sqs, "400 MissingParameter"},
		{"RemovePermission", "", sqs, "400 MissingParameter"},
		{"CreatePlatformEndpoint", "2010-03-31", sns, "400 InvalidAction The SNS action CreatePlatformEndpoint is not supported."},
		{"<Fly>", "2010-03-31", sns, "400 InvalidAction Could not find operation <Fly>"},
	} {
		got := s.DoSNS(s.SNSRequest(test.action, "Version", test.version))
		if got.Namespace != test.namespace || !strings.HasPrefix(got.Outcome(), test.want) {
			t.Errorf("%s of %q: %s in %s, want %s in %s", test.action, test.version, got.Outcome(), got.Namespace, test.want, test.namespace)
		}
	}
}

func TestSNSErrors(t *testing.T) {
	t.Parallel()
	s := teststack.New(t, teststack.Options{Catalog: func(o *catalog.Options) { o.Limits.Queues = 2 }})
	topic := s.CallSNS("CreateTopic", teststack.CreateTopicParams("t", "MaximumMessageSize", "1024")...).Text("TopicArn")
	sub := s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q")...).Text("SubscriptionArn")
	const invalid, missing, entries = "400 InvalidParameter Invalid parameter: ", teststack.TopicARNPrefix + "missing", "PublishBatchRequestEntries.member."
	for _, test := range []struct {
		action string
		params []string
		want   string
	}{
		{"CreateTopic", teststack.CreateTopicParams("t", "DisplayName", "x"), invalid + "Attributes Reason: Topic already exists with different attributes"},
		{"CreateTopic", teststack.CreateTopicParams("u"), "403 TopicLimitExceeded"},
		{"CreateTopic", []string{"Name", "t", "DataProtectionPolicy", "{}"}, invalid + "DataProtectionPolicy"},
		{"CreateTopic", teststack.CreateTopicParams("u", "YdbTopic", "missing"), invalid + "the YDB topic /local/missing does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", "arn:aws:sns:us-east-1:111111111111:t"}, invalid + "TopicArn Reason: The ARN has the account 111111111111"},
		{"SetTopicAttributes", []string{"TopicArn", missing, "AttributeName", "DisplayName"}, "404 NotFound Topic does not exist"},
		{"SetTopicAttributes", []string{"TopicArn", topic}, invalid + "AttributeName"},
		{"ListTagsForResource", []string{"ResourceArn", missing}, "404 ResourceNotFound"},
		{"TagResource", []string{"ResourceArn", topic, "Tags.member.1.Key", "k", "Tags.member.2.Key", "k"}, invalid + "Duplicated keys"},
		{"ListTopics", []string{"NextToken", "!"}, invalid + "NextToken"},
		{"ListSubscriptionsByTopic", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},

		{"Subscribe", teststack.SubscribeParams("missing", "q"), "404 NotFound Topic does not exist"},
		{"Subscribe", teststack.SubscribeParams("t", "q@ydb-sqs-consumer"), "200"}, // the same queue, so no new subscription
		{"Subscribe", teststack.SubscribeParams("t", "other"), "403 SubscriptionLimitExceeded"},
		{"Subscribe", append(teststack.SubscribeParams("t", "q"), "Protocol", "https"), invalid + "Protocol Reason: This server does not support the protocol https."},
		{"Subscribe", append(teststack.SubscribeParams("t", "q"), "Endpoint", "q"), invalid + "SQS endpoint ARN"},
		{"Subscribe", append(teststack.SubscribeParams("t", "q"), "Endpoint", "http://localhost:9324/000000000000/a/b"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + teststack.QueueARNPrefix + "a/b"},
		{"Subscribe", append(teststack.SubscribeParams("t", "q"), "Endpoint", "http://localhost:9324/queue/q/"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + teststack.QueueARNPrefix + "q"},
		{"Subscribe", append(teststack.SubscribeParams("missing", "q"), "Endpoint", "q"), "404 NotFound"},
		{"Subscribe", append(teststack.SubscribeParams("missing", "q"), "Protocol", "email"), "404 NotFound"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RawMessageDelivery"}, invalid + "RawMessageDelivery: Invalid value []"},
		{"Subscribe", teststack.SubscribeParams("t", "sns:topic:t"), invalid + "SQS endpoint ARN"},
		{"Subscribe", teststack.SubscribeParams("t", "q.fifo"), invalid + "Invalid parameter: Endpoint Reason: FIFO SQS Queues"},
		{"Subscribe", teststack.SubscribeParams("t", "q", "RawMessageDelivery", "true"), invalid + "Attributes Reason: Subscription already exists with different attributes"},
		{"Subscribe", teststack.SubscribeParams("t", "q", "FilterPolicy", `{"a":1}`), invalid + "Attributes Reason: FilterPolicy: "},
		{"Subscribe", teststack.SubscribeParams("t", "q", "RedrivePolicy", `{"deadLetterTargetArn":"d"}`), invalid + "Attributes Reason: RedrivePolicy: deadLetterTargetArn is an invalid arn"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("d.fifo")}, invalid + "RedrivePolicy: must use a standard queue"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", topic + ":0", "AttributeName", "FilterPolicy"}, "404 NotFound Subscription does not exist"},

		{"Publish", []string{"TargetArn", topic, "Message", "m"}, "200"},
		{"Publish", []string{"TopicArn", topic, "Message", strings.Repeat("m", 1025)}, invalid + "Message too long"},
		{"Publish", []string{"PhoneNumber", "+15555550100", "Message", "m"}, invalid + "PhoneNumber"},
		{"PublishBatch", []string{"TopicArn", topic}, "400 EmptyBatchRequest"},
		{"PublishBatch", []string{"TopicArn", topic, entries + "1.Id", "a", entries + "1.Message", "m", entries + "2.Id", "b"}, invalid + "Empty message"},
	} {
		s.WantSNS(s.SNSRequest(test.action, test.params...), test.want)
	}
}

// Items that are deleted between two pages do not shift the second one.
func TestSNSPaging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{})
		var subscriptions []string
		for i := range 101 {
			s.CallSNS("CreateTopic", teststack.CreateTopicParams(fmt.Sprintf("t%03d", i))...)
			subscriptions = append(subscriptions, s.CallSNS("Subscribe", teststack.SubscribeParams("t000", fmt.Sprintf("q%03d", i))...).Text("SubscriptionArn"))
		}
		lists := map[string]string{"ListTopics": "TopicArn", "ListSubscriptions": "Endpoint", "ListSubscriptionsByTopic": "Endpoint"}
		tokens := map[string]string{}
		for action, element := range lists {
			page := s.CallSNS(action, "TopicArn", teststack.TopicARNPrefix+"t000")
			tokens[action] = page.Text("NextToken")
			if len(page.Texts[element]) != 100 {
				t.Errorf("%s: the first page has %d items", action, len(page.Texts[element]))
			}
		}
		s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"t099")
		s.CallSNS("Unsubscribe", "SubscriptionArn", subscriptions[99])
		for action, element := range lists {
			page := s.CallSNS(action, "TopicArn", teststack.TopicARNPrefix+"t000", "NextToken", tokens[action])
			if items := page.Texts[element]; len(items) != 1 || !strings.HasSuffix(items[0], "100") || page.Text("NextToken") != "" {
				t.Errorf("%s: the second page is %v", action, page.Texts)
			}
		}
	})
}

// A duplicate gets the IDs of the first message at every gateway, even if the topic has no subscriptions.
func TestSNSDeduplicatesAtAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b", "c")
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			topic := f.All[0].CallSNS("CreateTopic", teststack.CreateTopicParams(scope+".fifo", "ContentBasedDeduplication", "true", "FifoThroughputScope", scope)...).Text("TopicArn")
			stored := map[string]bool{}
			for _, at := range f.All {
				for _, group := range []string{"g", "h"} {
					reply := at.CallSNS("Publish", "TopicArn", topic, "Message", "m", "MessageGroupId", group)
					stored[reply.Text("MessageId")+" "+reply.Text("SequenceNumber")] = true
				}
			}
			if len(stored) != want {
				t.Errorf("scope %s: stored %v, want %d messages", scope, stored, want)
			}
		}
	})
}

// No gateway keeps the settings, the producers or the deduplication IDs of a deleted topic.
func TestSNSRecreatedTopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		ids := map[string]bool{}
		for _, admin := range f.All {
			topic := admin.CallSNS("CreateTopic", teststack.CreateTopicParams("t.fifo")...).Text("TopicArn")
			publish := []string{"TopicArn", topic, "Message", "m", "MessageGroupId", "g"}
			for _, at := range f.All {
				at.WantSNS(at.SNSRequest("Publish", publish...), "400 InvalidParameter")
			}
			admin.CallSNS("SetTopicAttributes", "TopicArn", topic, "AttributeName", "ContentBasedDeduplication", "AttributeValue", "true")
			for _, at := range f.All {
				ids[at.CallSNS("Publish", publish...).Text("MessageId")] = true
			}
			admin.CallSNS("DeleteTopic", "TopicArn", topic)
			for _, at := range f.All {
				at.WantSNS(at.SNSRequest("Publish", publish...), "404 NotFound")
			}
		}
		if len(ids) != 2 {
			t.Errorf("message IDs %v, want one for each of the two topics", ids)
		}
	})
}
