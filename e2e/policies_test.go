//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

const (
	// terraformPolicy is in the form of an aws_iam_policy_document. Its parameter is the queue's ARN.
	terraformPolicy = `{
  "Version": "2012-10-17",
  "Statement": [
    {
      "Sid": "Producers",
      "Effect": "Allow",
      "Action": ["sqs:SendMessage", "sqs:GetQueueUrl"],
      "Resource": "%[1]s",
      "Principal": {"AWS": "arn:aws:iam::000000000000:user/guest"},
      "Condition": {"IpAddress": {"aws:SourceIp": ["127.0.0.0/8", "::1"]}}
    },
    {
      "Sid": "",
      "Effect": "Allow",
      "Action": "sqs:ReceiveMessage",
      "Resource": "%[1]s",
      "Principal": {"AWS": "*"},
      "Condition": {"IpAddress": {"aws:SourceIp": "203.0.113.0/24"}}
    },
    {
      "Sid": "NoPurge",
      "Effect": "Deny",
      "Action": "sqs:PurgeQueue",
      "Resource": "%[1]s",
      "Principal": "*"
    }
  ]
}`
	// cdkPolicy is what enforceSSL, limited to sends, and an SqsSubscription yield. Its parameters are the
	// ARNs of the queue and the topic.
	cdkPolicy = `{"Statement":[` +
		`{"Action":"sqs:SendMessage","Condition":{"Bool":{"aws:SecureTransport":"false"}},"Effect":"Deny","Principal":{"AWS":"*"},"Resource":"%[1]s"},` +
		`{"Action":"sqs:SendMessage","Condition":{"ArnEquals":{"aws:SourceArn":"%[2]s"}},"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Resource":"%[1]s"}` +
		`],"Version":"2012-10-17"}`
)

func TestEnforcedPolicies(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.json")
	const content = `{"keys":[{"access_key_id":"test","secret":"test"},{"access_key_id":"guest","secret":"guest","queues":["guest-"]}]}`
	if err := os.WriteFile(keys, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		ctx, a, admin := t.Context(), d.Actions(t, jsonProtocol), d.SQS(t)
		guest := d.SQS(t, func(o *sqs.Options) { o.Credentials = credentials.NewStaticCredentialsProvider("guest", "guest", "") })
		setPolicy := func(q *Queue, format string, more ...any) {
			policy := fmt.Sprintf(format, append([]any{q.Attributes()["QueueArn"]}, more...)...)
			succeed(admin.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: q.URL, Attributes: attributes{"Policy": policy}}))(t)
		}
		send := func(c *sqs.Client, q *Queue) error {
			_, err := c.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String("m")})
			return err
		}

		q := a.Create(t, "jobs")
		succeed(admin.AddPermission(ctx, &sqs.AddPermissionInput{
			QueueUrl: q.URL, Label: aws.String("account"), AWSAccountIds: []string{"000000000000"}, Actions: []string{"SendMessage"},
		}))(t)
		wantCode(t, "a send with only the account's grant", send(guest, q), "AccessDenied")
		setPolicy(q, terraformPolicy)
		if err := send(guest, q); err != nil {
			t.Errorf("an allowed send: %v", err)
		}
		_, err := guest.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: q.URL})
		wantCode(t, "a receive from another network", err, "AccessDenied")
		_, err = admin.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: q.URL})
		wantCode(t, "a denied purge", err, "AccessDenied")
		q.ReceiveOne()
		succeed(admin.RemovePermission(ctx, &sqs.RemovePermissionInput{QueueUrl: q.URL, Label: aws.String("NoPurge")}))(t)
		succeed(admin.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: q.URL}))(t)

		topic, billing, dead := createSNSTopic(t, d.SNS(t), "orders", nil), a.Create(t, "billing"), a.Create(t, "dead")
		setPolicy(dead, cdkPolicy, *topic.ARN)
		wantCode(t, "a send without TLS", send(admin, dead), "AccessDenied")
		topic.subscribe(billing, attributes{"RawMessageDelivery": "true", "RedrivePolicy": `{"deadLetterTargetArn":"` + dead.Attributes()["QueueArn"] + `"}`})
		topic.publish(sns.PublishInput{Message: aws.String("without a grant")})
		testcheck.Eventually(t, 5*time.Second, "the reason in the log", func() bool {
			return strings.Contains(d.GatewayLog(), ":billing allows sqs:SendMessage to "+*topic.ARN)
		})
		setPolicy(billing, cdkPolicy, *topic.ARN)
		wantEqual(t, "the retried delivery", *billing.ReceiveOne().Body, "without a grant")
	}, "--auth-mode=sigv4", "--auth-keys-file", keys, "--auth-policies=enforce")
}
