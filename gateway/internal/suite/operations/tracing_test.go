package operations_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func withHeader(name, value string) func(*sqs.Options) {
	return sqs.WithAPIOptions(smithyhttp.SetHeaderValue(name, value))
}

func TestTracesLinkReceivesToSends(t *testing.T) {
	t.Parallel()
	const (
		caller   = "11111111111111111111111111111111-1111111111111111"
		producer = "22222222222222222222222222222222-2222222222222222"
		xray     = "33333333333333333333333333333333-3333333333333333"
		header   = "Root=1-33333333-333333333333333333333333;Parent=3333333333333333;Sampled=1"
		body     = "a confidential body"
	)
	c := newCollector(t, 0) // Only the contexts below cause traces.
	p := teststack.Options{Gateway: func(o *gateway.Options) { o.Tracer = c.tracer }}

	// The requests run in virtual time, because a FIFO receive waits only briefly for the rest of a group.
	var ids []string
	var handle string
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		client := sqs.New(sqs.Options{
			BaseEndpoint: &s.URL, Region: "us-east-1", HTTPClient: s.Client,
			Credentials: credentials.NewStaticCredentialsProvider("AKID", "secret", "a session token"),
		})
		ctx := t.Context()
		orders := s.CreateQueue("orders.fifo", object{"FifoQueue": "true"}) // FIFO fixes the order of the links.
		attribute := map[string]types.MessageAttributeValue{"traceparent": {DataType: aws.String("String"), StringValue: aws.String("00-" + producer + "-01")}}
		entry := func(id string) types.SendMessageBatchRequestEntry {
			return types.SendMessageBatchRequestEntry{Id: &id, MessageBody: aws.String(body), MessageGroupId: aws.String("g"), MessageDeduplicationId: &id}
		}
		entries := []types.SendMessageBatchRequestEntry{entry("system"), entry("plain")}
		entries[0].MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String(header)}}

		one, err := client.SendMessage(ctx, &sqs.SendMessageInput{
			QueueUrl: &orders, MessageBody: aws.String(body), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("one"), MessageAttributes: attribute,
		})
		testcheck.Must(t, err)
		batch, err := client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: &orders, Entries: entries}, withHeader("traceparent", "00-"+caller+"-01"))
		testcheck.Must(t, err)
		ids = []string{*one.MessageId, *batch.Successful[0].MessageId, *batch.Successful[1].MessageId}
		got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &orders, MaxNumberOfMessages: 10, WaitTimeSeconds: 5,
			MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"AWSTraceHeader"},
		})
		testcheck.Must(t, err)
		messages := got.Messages
		if len(messages) != 3 {
			t.Fatalf("received %d messages, want 3", len(messages))
		}
		if m := messages; len(m[0].Attributes) != 0 || *m[0].MD5OfMessageAttributes != *one.MD5OfMessageAttributes ||
			m[1].Attributes["AWSTraceHeader"] != header || len(m[2].Attributes)+len(m[2].MessageAttributes) != 0 {
			t.Errorf("tracing changed the messages: %+v", m)
		}
		handle = *messages[0].ReceiptHandle
		_, err = client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &orders, ReceiptHandle: &handle}, withHeader("X-Amzn-Trace-Id", header))
		testcheck.Must(t, err)
		if _, err = client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: &orders, ReceiptHandle: aws.String(body), VisibilityTimeout: 1},
			withHeader("X-Amzn-Trace-Id", header)); err == nil {
			t.Error("an invalid receipt handle was accepted")
		}
	})

	attributes := func(action, kind, key, value string) map[string]string {
		all := map[string]string{"messaging.system": "aws_sqs", "messaging.destination.name": "orders.fifo", "messaging.operation.name": action, "messaging.operation.type": kind}
		if key != "" {
			all[key] = value
		}
		return all
	}
	sending := []string{"consumer deduplicate", "topic write"}
	for _, want := range []tracedRequest{
		{producer, attributes("SendMessage", "send", "messaging.message.id", ids[0]), []string{producer + " " + ids[0]}, sending},
		{caller, attributes("SendMessageBatch", "send", "sqsgate.message.ids", ids[1]+" "+ids[2]), []string{xray + " " + ids[1]}, sending},
		{"", attributes("ReceiveMessage", "receive", "sqsgate.message.ids", strings.Join(ids, " ")), []string{producer + " " + ids[0], xray + " " + ids[1]}, []string{"consumer receive"}},
		{xray, attributes("DeleteMessage", "settle", "", ""), nil, []string{"consumer delete"}},
		{xray, attributes("ChangeMessageVisibility", "settle", "error.type", "ReceiptHandleIsInvalid"), nil, []string{"consumer visibility ReceiptHandleIsInvalid"}},
	} {
		name := want.Attributes["messaging.operation.name"] + " orders.fifo"
		if diff := cmp.Diff(want, c.await(name)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, unwanted := range []string{body, "a session token", handle, "CreateQueue"} {
		if strings.Contains(string(c.raw), unwanted) {
			t.Errorf("the export contains %q", unwanted)
		}
	}
}

func TestTracesShowWaitsForPeers(t *testing.T) {
	t.Parallel()
	c := newCollector(t, 1)
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true, Gateway: func(o *gateway.Options) { o.Tracer = c.tracer }}, "a", "b")
	orders := f.All[0].CreateQueue("orders", nil)
	home, others := f.Owner("orders")
	others[0].Call("SendMessage", object{"QueueUrl": orders, "MessageBody": "m"})
	if got := others[0].Receive(orders, nil); len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	for name, want := range map[string][]string{
		"CreateQueue orders":    {"catalog change", "peer catalog"},
		"SendMessage orders":    {"topic write"},
		"ReceiveMessage orders": {"peer receive " + home.Name},
	} {
		if got := c.await(name).Children; !slices.Equal(got, want) {
			t.Errorf("%s has children %q, want %q", name, got, want)
		}
	}
}

func TestSNSPublishIsTraced(t *testing.T) {
	t.Parallel()
	c := newCollector(t, 1)
	s := teststack.New(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Tracer = c.tracer }})
	topic := s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...).Text("TopicArn")
	id := s.CallSNS("Publish", "TopicArn", topic, "Message", "m").Text("MessageId")
	span := c.await("sns:Publish t")
	got := []string{span.Attributes["messaging.system"], span.Attributes["messaging.operation.type"], span.Attributes["messaging.message.id"]}
	if want := []string{"aws.sns", "send", id, "topic write"}; !slices.Equal(append(got, span.Children...), want) {
		t.Errorf("got %+v, want %v", span, want)
	}
}
