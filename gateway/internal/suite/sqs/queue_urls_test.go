package sqs_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// Behind a proxy that keeps the path of the public URL, queues are found by the URLs that the gateway
// returned, at the queue's path and at the proxy's path, in both protocols.
func TestPathOfTheProxy(t *testing.T) {
	t.Parallel()
	for _, prefix := range []string{"/sqs", "/a/b", ""} {
		s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.PublicURL = "https://queues.example.org" + prefix }})
		u := s.CreateQueue("q", nil)
		if u != "https://queues.example.org"+prefix+"/000000000000/q" {
			t.Fatalf("queue URL %s", u)
		}
		for _, path := range []string{"/", prefix, prefix + "/", prefix + "/000000000000/q"} {
			for name, r := range map[string]*http.Request{
				"JSON":           s.Request("SendMessage", object{"QueueUrl": u, "MessageBody": "x"}),
				"JSON, internal": s.Request("SendMessage", object{"QueueUrl": s.URL + prefix + "/000000000000/q", "MessageBody": "x"}),
				"Query":          s.QueryRequest("/", url.Values{"Action": {"SendMessage"}, "QueueUrl": {u}, "MessageBody": {"x"}}),
			} {
				r.URL.Path = path
				got, err := s.Do(t.Context(), r)
				testcheck.Must(t, err)
				if got.Status != http.StatusOK {
					t.Errorf("%s at %q with %s: %d %s", name, path, u, got.Status, got.Body)
				}
			}
		}
		got, err := s.Do(t.Context(), s.QueryRequest(prefix+"/000000000000/q", url.Values{"Action": {"SendMessage"}, "MessageBody": {"x"}}))
		testcheck.Must(t, err)
		if got.Status != http.StatusOK {
			t.Errorf("Query at the path of the queue: %d %s", got.Status, got.Body)
		}
	}
}

func TestURLsOfOtherServers(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.AutoCreateQueues = true }})
	arnOf := func(queueURL string) string {
		t.Helper()
		s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": "x"})
		got := s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"QueueArn"}})
		return strings.TrimPrefix(teststack.Text(teststack.Nested(got, "Attributes")["QueueArn"]), "arn:aws:sqs:us-east-1:000000000000:")
	}
	for _, queueURL := range []string{
		"http://localhost:9324/queue/jobs", // creates the queue
		"/queue/jobs",
		"http://localhost:9324/queue/jobs/",
		"http://localhost:9324/000000000000/jobs/",
		"http://localhost:4566/queue/us-east-1/000000000000/jobs",
		"http://sqs.eu-west-2.localhost.localstack.cloud:4566/000000000000/jobs",
		"http://localhost:9324/elastic/mq/000000000000/jobs",
		"http://us-east-1.goaws.com:4100/100010001000/jobs",
		"https://message-queue.api.cloud.yandex.net/b1gaaaaaaaaaaaaaaaaa/dj600000000000000000/jobs",
		"arn:aws:sqs:elasticmq:000000000000:jobs",
	} {
		if name := arnOf(queueURL); name != "jobs" {
			t.Errorf("%s is the queue %s", queueURL, name)
		}
	}
	if got := s.CallQuery("/queue/jobs", url.Values{"Action": {"SendMessage"}, "MessageBody": {"x"}}); got.Status != http.StatusOK {
		t.Errorf("a send to the path: %s", got.Body)
	}
	if diff := cmp.Diff([]any{s.URL + "/000000000000/jobs"}, s.Call("ListQueues", object{})["QueueUrls"]); diff != "" {
		t.Errorf("queues (-want +got):\n%s", diff)
	}

	own := s.CreateQueue("queue/jobs", nil)
	if name := arnOf("http://localhost:9324/queue/jobs"); name != "queue/jobs" {
		t.Errorf("a queue with that path has no precedence over %s", name)
	}
	// Its own URL and its bare name never fall through to the other queue.
	s.Call("DeleteQueue", object{"QueueUrl": own})
	for _, queueURL := range []string{own, "queue/jobs"} {
		if code := s.ErrorCode("PurgeQueue", object{"QueueUrl": queueURL}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("purging %s: %s", queueURL, code)
		}
	}
}
