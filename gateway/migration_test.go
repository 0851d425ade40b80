package gateway_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
)

func TestURLsOfOtherServers(t *testing.T) {
	t.Parallel()
	s := newStack(t, func(o *gateway.Options) { o.AutoCreateQueues = true })
	arnOf := func(queueURL string) string {
		t.Helper()
		s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": "x"})
		got := s.call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"QueueArn"}})
		return strings.TrimPrefix(text(member(got, "Attributes")["QueueArn"]), "arn:aws:sqs:us-east-1:000000000000:")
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
	if got := s.query("/queue/jobs", url.Values{"Action": {"SendMessage"}, "MessageBody": {"x"}}); got.status != http.StatusOK {
		t.Errorf("a send to the path: %s", got.body)
	}
	if diff := cmp.Diff([]any{s.url + "/000000000000/jobs"}, s.call("ListQueues", object{})["QueueUrls"]); diff != "" {
		t.Errorf("queues (-want +got):\n%s", diff)
	}

	own := s.create("queue/jobs", nil)
	if name := arnOf("http://localhost:9324/queue/jobs"); name != "queue/jobs" {
		t.Errorf("a queue with that path has no precedence over %s", name)
	}
	// Its own URL and its bare name never fall through to the other queue.
	s.call("DeleteQueue", object{"QueueUrl": own})
	for _, queueURL := range []string{own, "queue/jobs"} {
		if code := s.rejected("PurgeQueue", object{"QueueUrl": queueURL}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("purging %s: %s", queueURL, code)
		}
	}
}

// A key's queues are those that URLs resolve to.
func TestRightsOfForeignURLs(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	for name, want := range map[string]int{"orders-eu": http.StatusOK, "payroll": http.StatusForbidden} {
		s.signedCall("ADMIN", "CreateQueue", object{"QueueName": name})
		if got, _ := s.signedCall("ORDERS", "SendMessage", object{"QueueUrl": "http://h/queue/" + name, "MessageBody": "x"}); got.status != want {
			t.Errorf("a send to %s: %d %s", name, got.status, got.body)
		}
	}
}

func TestDeadLetterARNsOfOtherServers(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		arn    string
		strict bool
		reason string // "" if the ARN is accepted
	}{
		{arn: "arn:aws:sqs:eu-west-3:000000000000:dead"}, // the region of the signature
		{arn: "arn:aws:sqs:elasticmq:000000000000:dead"},
		{arn: "yrn:yc:ymq:ru-central1:b1gaaaaaaaaaaaaaaaaa:dead"},
		{arn: "yrn:yc:ymq:ru-central1::/v1/6//local/4/dead/16/ydb-sqs-consumer"},
		{arn: "arn:aws:sqs:us-east-1:000000000000:dead", strict: true},
		{arn: "arn:aws:sqs:eu-west-3:000000000000:dead", strict: true, reason: "has the region eu-west-3, but this server accepts only us-east-1"},
		{arn: "arn:aws:sqs:eu-west-1:000000000000:dead", reason: "has the region eu-west-1, which is neither"},
		{arn: "arn:aws:sqs:us-east-1:123456789012:dead", reason: "has the account 123456789012, but this server's account is 000000000000"},
		{arn: "dummy", reason: "Reason: Invalid value for deadLetterTargetArn."},
		{arn: "arn:aws:sns:us-east-1:000000000000:dead", reason: "Reason: Invalid value for deadLetterTargetArn."},
	} {
		t.Run(fmt.Sprint(tc.arn, " ", tc.strict), func(t *testing.T) {
			t.Parallel()
			s := newStack(t, func(o *gateway.Options) { o.StrictARNs = tc.strict })
			source := strings.Replace(tc.arn, "dead", "work", 1)
			dead := s.create("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + source + `"]}`})
			policy := `{"deadLetterTargetArn":"` + tc.arn + `","maxReceiveCount":1}`
			got, out := s.signedCall("ANY", "CreateQueue", object{"QueueName": "work", "Attributes": object{"RedrivePolicy": policy, "VisibilityTimeout": "0"}})
			if tc.reason != "" {
				if got.status != http.StatusBadRequest || !strings.Contains(text(out["message"]), tc.reason) {
					t.Errorf("got %d %s, want %q", got.status, got.body, tc.reason)
				}
				return
			}
			work := text(out["QueueUrl"])
			stored := member(s.call("GetQueueAttributes", object{"QueueUrl": work, "AttributeNames": []string{"RedrivePolicy"}}), "Attributes")
			if stored["RedrivePolicy"] != policy {
				t.Errorf("the policy is returned as %v", stored["RedrivePolicy"])
			}
			if diff := cmp.Diff([]any{work}, s.call("ListDeadLetterSourceQueues", object{"QueueUrl": dead})["queueUrls"]); diff != "" {
				t.Errorf("sources (-want +got):\n%s", diff)
			}
			s.call("SendMessage", object{"QueueUrl": work, "MessageBody": "x"})
			s.messages(work, nil)
			s.messages(work, object{"WaitTimeSeconds": 0})
			if moved := s.messages(dead, nil); len(moved) != 1 {
				t.Errorf("the dead-letter queue has %v", moved)
			}
		})
	}
}

func TestSQSActionSignedForSTS(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	r := s.request("ListQueues", object{})
	key := aws.Credentials{AccessKeyID: "ADMIN", SecretAccessKey: "hush-admin"}
	testcheck.Must(t, awsv4.NewSigner().SignHTTP(t.Context(), key, r, digestOf(r), "sts", "eu-west-3", time.Now()))
	got, err := s.send(t.Context(), r)
	if err != nil || got.status != http.StatusForbidden || !strings.Contains(string(got.body), "correct service: 'sqs'") {
		t.Errorf("an SQS action that is signed for STS: %d %s, %v", got.status, got.body, err)
	}
}

func TestHealthPaths(t *testing.T) {
	t.Parallel()
	var healthy atomic.Bool
	s := authStack(t, func(o *gateway.Options) { o.Healthy = func(context.Context) bool { return healthy.Load() } })
	want := func(method, path string, status int, body string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, s.url+path, nil)
		testcheck.Must(t, err)
		got, err := s.send(t.Context(), r)
		if err != nil || got.status != status || !strings.Contains(string(got.body), body) {
			t.Errorf("%s %s: %d %s, %v; want %d %s", method, path, got.status, got.body, err, status, body)
		}
	}
	want(http.MethodGet, "/health", http.StatusServiceUnavailable, `"down"`)
	healthy.Store(true)
	want(http.MethodGet, "/health", http.StatusOK, "")
	want(http.MethodHead, "/health", http.StatusOK, "")
	want(http.MethodGet, "/_localstack/health?reload", http.StatusOK, `"sqs": "running"`)
	want(http.MethodGet, "/_localstack/init/ready", http.StatusOK, `"completed": true`)
	want(http.MethodGet, "/health?Action=ReceiveMessage", http.StatusForbidden, "MissingAuthenticationToken")
	s.server.Drain()
	want(http.MethodHead, "/health", http.StatusServiceUnavailable, "")
}

func TestMoveTaskARNOfAnotherAccount(t *testing.T) {
	t.Parallel()
	s := newStack(t, func(o *gateway.Options) {
		var err error
		o.MoveTasks, err = movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
	})
	s.create("dead", nil)
	const missing = "The resource that you specified for the SourceArn parameter doesn't exist."
	for name, want := range map[string]string{
		"dead":   missing + " The ARN has the account 123456789012, but this server's account is 000000000000.",
		"absent": missing,
	} {
		if _, out := s.signedCall("ANY", "ListMessageMoveTasks", object{"SourceArn": "arn:aws:sqs:us-east-1:123456789012:" + name}); out["message"] != want {
			t.Errorf("%s: got %q, want %q", name, out["message"], want)
		}
	}
}
