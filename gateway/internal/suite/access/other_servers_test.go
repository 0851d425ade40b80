package access_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// A key's queues are those that URLs resolve to.
func TestRightsOfForeignURLs(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	for name, want := range map[string]int{"orders-eu": http.StatusOK, "payroll": http.StatusForbidden} {
		signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": name})
		if got, _ := signedCall(s, "ORDERS", "SendMessage", object{"QueueUrl": "http://h/queue/" + name, "MessageBody": "x"}); got.Status != want {
			t.Errorf("a send to %s: %d %s", name, got.Status, got.Body)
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
			s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.StrictARNs = tc.strict }})
			source := strings.Replace(tc.arn, "dead", "work", 1)
			dead := s.CreateQueue("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + source + `"]}`})
			policy := `{"deadLetterTargetArn":"` + tc.arn + `","maxReceiveCount":1}`
			got, out := signedCall(s, "ANY", "CreateQueue", object{"QueueName": "work", "Attributes": object{"RedrivePolicy": policy, "VisibilityTimeout": "0"}})
			if tc.reason != "" {
				if got.Status != http.StatusBadRequest || !strings.Contains(teststack.Text(out["message"]), tc.reason) {
					t.Errorf("got %d %s, want %q", got.Status, got.Body, tc.reason)
				}
				return
			}
			work := teststack.Text(out["QueueUrl"])
			stored := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": work, "AttributeNames": []string{"RedrivePolicy"}}), "Attributes")
			if stored["RedrivePolicy"] != policy {
				t.Errorf("the policy is returned as %v", stored["RedrivePolicy"])
			}
			if diff := cmp.Diff([]any{work}, s.Call("ListDeadLetterSourceQueues", object{"QueueUrl": dead})["queueUrls"]); diff != "" {
				t.Errorf("sources (-want +got):\n%s", diff)
			}
			s.Call("SendMessage", object{"QueueUrl": work, "MessageBody": "x"})
			s.Receive(work, nil)
			s.Receive(work, object{"WaitTimeSeconds": 0})
			if moved := s.Receive(dead, nil); len(moved) != 1 {
				t.Errorf("the dead-letter queue has %v", moved)
			}
		})
	}
}

func TestSQSActionSignedForSTS(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	r := s.Request("ListQueues", object{})
	key := aws.Credentials{AccessKeyID: "ADMIN", SecretAccessKey: "hush-admin"}
	testcheck.Must(t, awsv4.NewSigner().SignHTTP(t.Context(), key, r, teststack.PayloadHash(r), "sts", "eu-west-3", time.Now()))
	got, err := s.Do(t.Context(), r)
	if err != nil || got.Status != http.StatusForbidden || !strings.Contains(string(got.Body), "correct service: 'sqs'") {
		t.Errorf("an SQS action that is signed for STS: %d %s, %v", got.Status, got.Body, err)
	}
}

func TestMoveTaskARNOfAnotherAccount(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("dead", nil)
	const missing = "The resource that you specified for the SourceArn parameter doesn't exist."
	for name, want := range map[string]string{
		"dead":   missing + " The ARN has the account 123456789012, but this server's account is 000000000000.",
		"absent": missing,
	} {
		if _, out := signedCall(s, "ANY", "ListMessageMoveTasks", object{"SourceArn": "arn:aws:sqs:us-east-1:123456789012:" + name}); out["message"] != want {
			t.Errorf("%s: got %q, want %q", name, out["message"], want)
		}
	}
}
