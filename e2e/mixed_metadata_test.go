//go:build e2e

package e2e

import (
	"crypto/md5"
	"fmt"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// TestMetadataArrivesAsAttributes receives a writer's message through each gateway, first from its queue and then
// from the dead-letter queue.
func TestMetadataArrivesAsAttributes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	f := newFleet(t)
	client := f.at("a")

	dead, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("dead"), Attributes: attributes{"VisibilityTimeout": "0"}})
	testcheck.Must(t, err)
	orders, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("orders"), Attributes: attributes{
		"VisibilityTimeout": "0",
		"RedrivePolicy":     `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":3}`,
	}})
	testcheck.Must(t, err)

	db, err := ydb.Open(ctx, f.dsn)
	testcheck.Must(t, err)
	metadata := map[string][]byte{"__key": []byte("g"), "content-type": []byte("text/plain"), "id": {0xff, 0}}
	message := coding{codec: topictypes.CodecRaw, bodies: []storedBody{{stored: []byte("paid")}}}
	writeStored(t, db, "orders", "writer", message, func(int) map[string][]byte { return metadata })
	testcheck.Must(t, db.Close(ctx))

	for _, name := range f.names() {
		wantMetadataAttributes(t, f.at(name), orders.QueueUrl)
	}

	_, err = client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: orders.QueueUrl, WaitTimeSeconds: 1}) // It moves the message.
	testcheck.Must(t, err)
	for _, name := range f.names() {
		wantMetadataAttributes(t, f.at(name), dead.QueueUrl)
	}
}

func wantMetadataAttributes(t *testing.T, client *sqs.Client, queue *string) {
	t.Helper()
	out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 10, MessageAttributeNames: []string{"All"}})
	testcheck.Must(t, err)
	if len(out.Messages) != 1 {
		t.Fatalf("%s: received %d messages, want 1", *queue, len(out.Messages))
	}

	got := out.Messages[0].MessageAttributes
	if len(got) != 2 || aws.ToString(got["content-type"].StringValue) != "text/plain" || string(got["id"].BinaryValue) != "\xff\x00" {
		t.Errorf("%s: the attributes are %+v", *queue, got)
	}

	// This is AWS's encoding of each name, type, transport and value.
	const encoded = "\x00\x00\x00\x0ccontent-type\x00\x00\x00\x06String\x01\x00\x00\x00\x0atext/plain" +
		"\x00\x00\x00\x02id\x00\x00\x00\x06Binary\x02\x00\x00\x00\x02\xff\x00"
	want := fmt.Sprintf("%x", md5.Sum([]byte(encoded)))
	if sum := aws.ToString(out.Messages[0].MD5OfMessageAttributes); sum != want {
		t.Errorf("%s: the checksum is %s, want %s", *queue, sum, want)
	}
}
