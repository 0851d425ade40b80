package topics_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/teststack"
)

// The Version parameter selects the service, also for the actions that both have.
func TestSNSRouting(t *testing.T) {
	t.Parallel()
	s := teststack.Assemble(t, nil)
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
		got := s.ServeXML(s.SNSRequest(test.action, "Version", test.version))
		if got.Namespace != test.namespace || !strings.HasPrefix(got.Outcome(), test.want) {
			t.Errorf("%s of %q: %s in %s, want %s in %s", test.action, test.version, got.Outcome(), got.Namespace, test.want, test.namespace)
		}
	}
}

func TestSNSErrors(t *testing.T) {
	t.Parallel()
	s := teststack.Parts{Catalog: func(o *catalog.Options) { o.Limits.Queues = 2 }}.Assemble(t)
	topic := s.SNS("CreateTopic", teststack.NewTopic("t", "MaximumMessageSize", "1024")...).Text("TopicArn")
	sub := s.SNS("Subscribe", teststack.NewSubscription("t", "q")...).Text("SubscriptionArn")
	const invalid, missing, entries = "400 InvalidParameter Invalid parameter: ", teststack.TopicPrefix + "missing", "PublishBatchRequestEntries.member."
	for _, test := range []struct {
		action string
		params []string
		want   string
	}{
		{"CreateTopic", teststack.NewTopic("t", "DisplayName", "x"), invalid + "Attributes Reason: Topic already exists with different attributes"},
		{"CreateTopic", teststack.NewTopic("u"), "403 TopicLimitExceeded"},
		{"CreateTopic", []string{"Name", "t", "DataProtectionPolicy", "{}"}, invalid + "DataProtectionPolicy"},
		{"CreateTopic", teststack.NewTopic("u", "YdbTopic", "missing"), invalid + "the YDB topic /local/missing does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", "arn:aws:sns:us-east-1:111111111111:t"}, invalid + "TopicArn Reason: The ARN has the account 111111111111"},
		{"SetTopicAttributes", []string{"TopicArn", missing, "AttributeName", "DisplayName"}, "404 NotFound Topic does not exist"},
		{"SetTopicAttributes", []string{"TopicArn", topic}, invalid + "AttributeName"},
		{"ListTagsForResource", []string{"ResourceArn", missing}, "404 ResourceNotFound"},
		{"TagResource", []string{"ResourceArn", topic, "Tags.member.1.Key", "k", "Tags.member.2.Key", "k"}, invalid + "Duplicated keys"},
		{"ListTopics", []string{"NextToken", "!"}, invalid + "NextToken"},
		{"ListSubscriptionsByTopic", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},

		{"Subscribe", teststack.NewSubscription("missing", "q"), "404 NotFound Topic does not exist"},
		{"Subscribe", teststack.NewSubscription("t", "q@ydb-sqs-consumer"), "200"}, // the same queue, so no new subscription
		{"Subscribe", teststack.NewSubscription("t", "other"), "403 SubscriptionLimitExceeded"},
		{"Subscribe", append(teststack.NewSubscription("t", "q"), "Protocol", "https"), invalid + "Protocol Reason: This server does not support the protocol https."},
		{"Subscribe", append(teststack.NewSubscription("t", "q"), "Endpoint", "q"), invalid + "SQS endpoint ARN"},
		{"Subscribe", append(teststack.NewSubscription("t", "q"), "Endpoint", "http://localhost:9324/000000000000/a/b"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + teststack.QueuePrefix + "a/b"},
		{"Subscribe", append(teststack.NewSubscription("t", "q"), "Endpoint", "http://localhost:9324/queue/q/"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + teststack.QueuePrefix + "q"},
		{"Subscribe", append(teststack.NewSubscription("missing", "q"), "Endpoint", "q"), "404 NotFound"},
		{"Subscribe", append(teststack.NewSubscription("missing", "q"), "Protocol", "email"), "404 NotFound"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RawMessageDelivery"}, invalid + "RawMessageDelivery: Invalid value []"},
		{"Subscribe", teststack.NewSubscription("t", "sns:topic:t"), invalid + "SQS endpoint ARN"},
		{"Subscribe", teststack.NewSubscription("t", "q.fifo"), invalid + "Invalid parameter: Endpoint Reason: FIFO SQS Queues"},
		{"Subscribe", teststack.NewSubscription("t", "q", "RawMessageDelivery", "true"), invalid + "Attributes Reason: Subscription already exists with different attributes"},
		{"Subscribe", teststack.NewSubscription("t", "q", "FilterPolicy", `{"a":1}`), invalid + "Attributes Reason: FilterPolicy: "},
		{"Subscribe", teststack.NewSubscription("t", "q", "RedrivePolicy", `{"deadLetterTargetArn":"d"}`), invalid + "Attributes Reason: RedrivePolicy: deadLetterTargetArn is an invalid arn"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo("d.fifo")}, invalid + "RedrivePolicy: must use a standard queue"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", topic + ":0", "AttributeName", "FilterPolicy"}, "404 NotFound Subscription does not exist"},

		{"Publish", []string{"TargetArn", topic, "Message", "m"}, "200"},
		{"Publish", []string{"TopicArn", topic, "Message", strings.Repeat("m", 1025)}, invalid + "Message too long"},
		{"Publish", []string{"PhoneNumber", "+15555550100", "Message", "m"}, invalid + "PhoneNumber"},
		{"PublishBatch", []string{"TopicArn", topic}, "400 EmptyBatchRequest"},
		{"PublishBatch", []string{"TopicArn", topic, entries + "1.Id", "a", entries + "1.Message", "m", entries + "2.Id", "b"}, invalid + "Empty message"},
	} {
		s.WantOutcome(s.SNSRequest(test.action, test.params...), test.want)
	}
}

// Items that are deleted between two pages do not shift the second one.
func TestSNSPaging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.Assemble(t, nil)
		var subscriptions []string
		for i := range 101 {
			s.SNS("CreateTopic", teststack.NewTopic(fmt.Sprintf("t%03d", i))...)
			subscriptions = append(subscriptions, s.SNS("Subscribe", teststack.NewSubscription("t000", fmt.Sprintf("q%03d", i))...).Text("SubscriptionArn"))
		}
		lists := map[string]string{"ListTopics": "TopicArn", "ListSubscriptions": "Endpoint", "ListSubscriptionsByTopic": "Endpoint"}
		tokens := map[string]string{}
		for action, element := range lists {
			page := s.SNS(action, "TopicArn", teststack.TopicPrefix+"t000")
			tokens[action] = page.Text("NextToken")
			if len(page.Texts[element]) != 100 {
				t.Errorf("%s: the first page has %d items", action, len(page.Texts[element]))
			}
		}
		s.SNS("DeleteTopic", "TopicArn", teststack.TopicPrefix+"t099")
		s.SNS("Unsubscribe", "SubscriptionArn", subscriptions[99])
		for action, element := range lists {
			page := s.SNS(action, "TopicArn", teststack.TopicPrefix+"t000", "NextToken", tokens[action])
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
		f := teststack.NewVirtualFleet(t, "a", "b", "c")
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			topic := f.All[0].SNS("CreateTopic", teststack.NewTopic(scope+".fifo", "ContentBasedDeduplication", "true", "FifoThroughputScope", scope)...).Text("TopicArn")
			stored := map[string]bool{}
			for _, at := range f.All {
				for _, group := range []string{"g", "h"} {
					reply := at.SNS("Publish", "TopicArn", topic, "Message", "m", "MessageGroupId", group)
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
		f := teststack.NewVirtualFleet(t, "a", "b")
		ids := map[string]bool{}
		for _, admin := range f.All {
			topic := admin.SNS("CreateTopic", teststack.NewTopic("t.fifo")...).Text("TopicArn")
			publish := []string{"TopicArn", topic, "Message", "m", "MessageGroupId", "g"}
			for _, at := range f.All {
				at.WantOutcome(at.SNSRequest("Publish", publish...), "400 InvalidParameter")
			}
			admin.SNS("SetTopicAttributes", "TopicArn", topic, "AttributeName", "ContentBasedDeduplication", "AttributeValue", "true")
			for _, at := range f.All {
				ids[at.SNS("Publish", publish...).Text("MessageId")] = true
			}
			admin.SNS("DeleteTopic", "TopicArn", topic)
			for _, at := range f.All {
				at.WantOutcome(at.SNSRequest("Publish", publish...), "404 NotFound")
			}
		}
		if len(ids) != 2 {
			t.Errorf("message IDs %v, want one for each of the two topics", ids)
		}
	})
}

func TestSNSPublishIsTraced(t *testing.T) {
	t.Parallel()
	c := teststack.NewCollector(t, 1)
	s := teststack.Assemble(t, func(o *gateway.Options) { o.Tracer = c.Tracer })
	topic := s.SNS("CreateTopic", teststack.NewTopic("t")...).Text("TopicArn")
	id := s.SNS("Publish", "TopicArn", topic, "Message", "m").Text("MessageId")
	span := c.Await("sns:Publish t")
	got := []string{span.Attributes["messaging.system"], span.Attributes["messaging.operation.type"], span.Attributes["messaging.message.id"]}
	if want := []string{"aws.sns", "send", id, "topic write"}; !slices.Equal(append(got, span.Children...), want) {
		t.Errorf("got %+v, want %v", span, want)
	}
}

func TestSNSRequestMetrics(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	s := teststack.Assemble(t, func(o *gateway.Options) { o.Registerer = registry })
	topic := s.SNS("CreateTopic", teststack.NewTopic("t")...).Text("TopicArn")
	s.SNS("Publish", "TopicArn", topic, "Message", "m")
	s.WantOutcome(s.SNSRequest("Publish", "TopicArn", topic), "400")
	s.WantOutcome(s.SNSRequest("Fly"), "400")
	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
	for _, want := range []string{
		`sqsgate_gateway_requests_total{action="sns:Publish",code="InvalidParameter",protocol="query"} 1`,
		`sqsgate_gateway_requests_total{action="sns:Publish",code="OK",protocol="query"} 1`,
		`sqsgate_gateway_requests_total{action="unknown",code="InvalidAction",protocol="query"} 1`,
		`sqsgate_gateway_messages_total{action="sns:Publish"} 1`,
	} {
		if !strings.Contains(page.Body.String(), want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
