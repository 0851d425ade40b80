package gateway_test

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
)

const (
	topicPrefix = "arn:aws:sns:us-east-1:000000000000:"
	queuePrefix = "arn:aws:sqs:us-east-1:000000000000:"
)

// snsRequest returns an SNS request. params alternate between names and values.
func (s *stack) snsRequest(action string, params ...string) *http.Request {
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for pair := range slices.Chunk(params, 2) {
		form.Set(pair[0], pair[1])
	}
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader(form.Encode()))
	testcheck.Must(s.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.RequestURI, r.RemoteAddr = "/", "192.0.2.1:1"
	return r
}

// snsReply is a response with the texts of its XML elements by name.
type snsReply struct {
	status    int
	namespace string
	texts     map[string][]string
}

func (r snsReply) text(name string) string { return strings.Join(r.texts[name], ",") }

// outcome returns the status, followed by the code and the message of an error.
func (r snsReply) outcome() string {
	return strings.TrimSpace(fmt.Sprint(r.status, " ", r.text("Code"), " ", r.text("Message")))
}

// serveXML gives a request to the handler, without TCP.
func (s *stack) serveXML(r *http.Request) snsReply {
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	reply, element := snsReply{status: w.Code, texts: map[string][]string{}}, ""
	for d := xml.NewDecoder(w.Body); ; {
		token, err := d.Token()
		if err != nil {
			return reply
		}
		switch token := token.(type) {
		case xml.StartElement:
			element, reply.namespace = token.Name.Local, token.Name.Space
		case xml.CharData:
			reply.texts[element] = append(reply.texts[element], string(token))
		}
	}
}

// sns expects success.
func (s *stack) sns(action string, params ...string) snsReply {
	s.t.Helper()
	reply := s.serveXML(s.snsRequest(action, params...))
	if reply.status != http.StatusOK {
		s.t.Fatalf("%s: %s", action, reply.outcome())
	}
	return reply
}

// wantOutcome expects a response whose outcome starts with want.
func (s *stack) wantOutcome(r *http.Request, want string) {
	s.t.Helper()
	if got := s.serveXML(r).outcome(); !strings.HasPrefix(got, want) {
		s.t.Errorf("got %q, want %q", got, want)
	}
}

// withAttributes appends the parameters of the map Attributes.
func withAttributes(params []string, attributes ...string) []string {
	for i := 0; i < len(attributes); i += 2 {
		entry := fmt.Sprint("Attributes.entry.", i/2+1)
		params = append(params, entry+".key", attributes[i], entry+".value", attributes[i+1])
	}
	return params
}

func newTopic(name string, attributes ...string) []string {
	if strings.HasSuffix(name, ".fifo") {
		attributes = append(attributes, "FifoTopic", "true")
	}
	return withAttributes([]string{"Name", name}, attributes...)
}

func newSubscription(topic, queue string, attributes ...string) []string {
	return withAttributes([]string{"TopicArn", topicPrefix + topic, "Protocol", "sqs", "Endpoint", queuePrefix + queue}, attributes...)
}

func deadLettersTo(queue string) string {
	return `{"deadLetterTargetArn":"` + queuePrefix + queue + `"}`
}

// The Version parameter selects the service, also for the actions that both have.
func TestSNSRouting(t *testing.T) {
	t.Parallel()
	s := assemble(t, nil)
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
		got := s.serveXML(s.snsRequest(test.action, "Version", test.version))
		if got.namespace != test.namespace || !strings.HasPrefix(got.outcome(), test.want) {
			t.Errorf("%s of %q: %s in %s, want %s in %s", test.action, test.version, got.outcome(), got.namespace, test.want, test.namespace)
		}
	}
}

func TestSNSErrors(t *testing.T) {
	t.Parallel()
	s := parts{catalog: func(o *catalog.Options) { o.Limits.Queues = 2 }}.assemble(t)
	topic := s.sns("CreateTopic", newTopic("t", "MaximumMessageSize", "1024")...).text("TopicArn")
	sub := s.sns("Subscribe", newSubscription("t", "q")...).text("SubscriptionArn")
	const invalid, missing, entries = "400 InvalidParameter Invalid parameter: ", topicPrefix + "missing", "PublishBatchRequestEntries.member."
	for _, test := range []struct {
		action string
		params []string
		want   string
	}{
		{"CreateTopic", newTopic("t", "DisplayName", "x"), invalid + "Attributes Reason: Topic already exists with different attributes"},
		{"CreateTopic", newTopic("u"), "403 TopicLimitExceeded"},
		{"CreateTopic", []string{"Name", "t", "DataProtectionPolicy", "{}"}, invalid + "DataProtectionPolicy"},
		{"CreateTopic", newTopic("u", "YdbTopic", "missing"), invalid + "the YDB topic /local/missing does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},
		{"GetTopicAttributes", []string{"TopicArn", "arn:aws:sns:us-east-1:111111111111:t"}, invalid + "TopicArn Reason: The ARN has the account 111111111111"},
		{"SetTopicAttributes", []string{"TopicArn", missing, "AttributeName", "DisplayName"}, "404 NotFound Topic does not exist"},
		{"SetTopicAttributes", []string{"TopicArn", topic}, invalid + "AttributeName"},
		{"ListTagsForResource", []string{"ResourceArn", missing}, "404 ResourceNotFound"},
		{"TagResource", []string{"ResourceArn", topic, "Tags.member.1.Key", "k", "Tags.member.2.Key", "k"}, invalid + "Duplicated keys"},
		{"ListTopics", []string{"NextToken", "!"}, invalid + "NextToken"},
		{"ListSubscriptionsByTopic", []string{"TopicArn", missing}, "404 NotFound Topic does not exist"},

		{"Subscribe", newSubscription("missing", "q"), "404 NotFound Topic does not exist"},
		{"Subscribe", newSubscription("t", "q@ydb-sqs-consumer"), "200"}, // the same queue, so no new subscription
		{"Subscribe", newSubscription("t", "other"), "403 SubscriptionLimitExceeded"},
		{"Subscribe", append(newSubscription("t", "q"), "Protocol", "https"), invalid + "Protocol Reason: This server does not support the protocol https."},
		{"Subscribe", append(newSubscription("t", "q"), "Endpoint", "q"), invalid + "SQS endpoint ARN"},
		{"Subscribe", append(newSubscription("t", "q"), "Endpoint", "http://localhost:9324/000000000000/a/b"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + queuePrefix + "a/b"},
		{"Subscribe", append(newSubscription("t", "q"), "Endpoint", "http://localhost:9324/queue/q/"), invalid + "SQS endpoint ARN Reason: This is a queue URL. Use the queue's ARN, " + queuePrefix + "q"},
		{"Subscribe", append(newSubscription("missing", "q"), "Endpoint", "q"), "404 NotFound"},
		{"Subscribe", append(newSubscription("missing", "q"), "Protocol", "email"), "404 NotFound"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RawMessageDelivery"}, invalid + "RawMessageDelivery: Invalid value []"},
		{"Subscribe", newSubscription("t", "sns:topic:t"), invalid + "SQS endpoint ARN"},
		{"Subscribe", newSubscription("t", "q.fifo"), invalid + "Invalid parameter: Endpoint Reason: FIFO SQS Queues"},
		{"Subscribe", newSubscription("t", "q", "RawMessageDelivery", "true"), invalid + "Attributes Reason: Subscription already exists with different attributes"},
		{"Subscribe", newSubscription("t", "q", "FilterPolicy", `{"a":1}`), invalid + "Attributes Reason: FilterPolicy: "},
		{"Subscribe", newSubscription("t", "q", "RedrivePolicy", `{"deadLetterTargetArn":"d"}`), invalid + "Attributes Reason: RedrivePolicy: deadLetterTargetArn is an invalid arn"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo("d.fifo")}, invalid + "RedrivePolicy: must use a standard queue"},
		{"SetSubscriptionAttributes", []string{"SubscriptionArn", topic + ":0", "AttributeName", "FilterPolicy"}, "404 NotFound Subscription does not exist"},

		{"Publish", []string{"TargetArn", topic, "Message", "m"}, "200"},
		{"Publish", []string{"TopicArn", topic, "Message", strings.Repeat("m", 1025)}, invalid + "Message too long"},
		{"Publish", []string{"PhoneNumber", "+15555550100", "Message", "m"}, invalid + "PhoneNumber"},
		{"PublishBatch", []string{"TopicArn", topic}, "400 EmptyBatchRequest"},
		{"PublishBatch", []string{"TopicArn", topic, entries + "1.Id", "a", entries + "1.Message", "m", entries + "2.Id", "b"}, invalid + "Empty message"},
	} {
		s.wantOutcome(s.snsRequest(test.action, test.params...), test.want)
	}
}

// Items that are deleted between two pages do not shift the second one.
func TestSNSPaging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := assemble(t, nil)
		var subscriptions []string
		for i := range 101 {
			s.sns("CreateTopic", newTopic(fmt.Sprintf("t%03d", i))...)
			subscriptions = append(subscriptions, s.sns("Subscribe", newSubscription("t000", fmt.Sprintf("q%03d", i))...).text("SubscriptionArn"))
		}
		lists := map[string]string{"ListTopics": "TopicArn", "ListSubscriptions": "Endpoint", "ListSubscriptionsByTopic": "Endpoint"}
		tokens := map[string]string{}
		for action, element := range lists {
			page := s.sns(action, "TopicArn", topicPrefix+"t000")
			tokens[action] = page.text("NextToken")
			if len(page.texts[element]) != 100 {
				t.Errorf("%s: the first page has %d items", action, len(page.texts[element]))
			}
		}
		s.sns("DeleteTopic", "TopicArn", topicPrefix+"t099")
		s.sns("Unsubscribe", "SubscriptionArn", subscriptions[99])
		for action, element := range lists {
			page := s.sns(action, "TopicArn", topicPrefix+"t000", "NextToken", tokens[action])
			if items := page.texts[element]; len(items) != 1 || !strings.HasSuffix(items[0], "100") || page.text("NextToken") != "" {
				t.Errorf("%s: the second page is %v", action, page.texts)
			}
		}
	})
}

// A duplicate gets the IDs of the first message at every gateway, even if the topic has no subscriptions.
func TestSNSDeduplicatesAtAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b", "c")
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			topic := f.all[0].sns("CreateTopic", newTopic(scope+".fifo", "ContentBasedDeduplication", "true", "FifoThroughputScope", scope)...).text("TopicArn")
			stored := map[string]bool{}
			for _, at := range f.all {
				for _, group := range []string{"g", "h"} {
					reply := at.sns("Publish", "TopicArn", topic, "Message", "m", "MessageGroupId", group)
					stored[reply.text("MessageId")+" "+reply.text("SequenceNumber")] = true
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
		f := newVirtualFleet(t, "a", "b")
		ids := map[string]bool{}
		for _, admin := range f.all {
			topic := admin.sns("CreateTopic", newTopic("t.fifo")...).text("TopicArn")
			publish := []string{"TopicArn", topic, "Message", "m", "MessageGroupId", "g"}
			for _, at := range f.all {
				at.wantOutcome(at.snsRequest("Publish", publish...), "400 InvalidParameter")
			}
			admin.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "ContentBasedDeduplication", "AttributeValue", "true")
			for _, at := range f.all {
				ids[at.sns("Publish", publish...).text("MessageId")] = true
			}
			admin.sns("DeleteTopic", "TopicArn", topic)
			for _, at := range f.all {
				at.wantOutcome(at.snsRequest("Publish", publish...), "404 NotFound")
			}
		}
		if len(ids) != 2 {
			t.Errorf("message IDs %v, want one for each of the two topics", ids)
		}
	})
}

func TestSNSPublishIsTraced(t *testing.T) {
	t.Parallel()
	c := newCollector(t, 1)
	s := assemble(t, func(o *gateway.Options) { o.Tracer = c.tracer })
	topic := s.sns("CreateTopic", newTopic("t")...).text("TopicArn")
	id := s.sns("Publish", "TopicArn", topic, "Message", "m").text("MessageId")
	span := c.await("sns:Publish t")
	got := []string{span.Attributes["messaging.system"], span.Attributes["messaging.operation.type"], span.Attributes["messaging.message.id"]}
	if want := []string{"aws.sns", "send", id, "topic write"}; !slices.Equal(append(got, span.Children...), want) {
		t.Errorf("got %+v, want %v", span, want)
	}
}

func TestSNSRequestMetrics(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	s := assemble(t, func(o *gateway.Options) { o.Registerer = registry })
	topic := s.sns("CreateTopic", newTopic("t")...).text("TopicArn")
	s.sns("Publish", "TopicArn", topic, "Message", "m")
	s.wantOutcome(s.snsRequest("Publish", "TopicArn", topic), "400")
	s.wantOutcome(s.snsRequest("Fly"), "400")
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
