package publisher_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/publisher"
)

// openOnGateway creates a queue, and opens a Publisher by the queue's name.
func openOnGateway(t testing.TB, name string, attributes map[string]string) (p *publisher.Publisher, client *sqs.Client, url string) {
	t.Helper()
	g := testgateway.Start(t, testgateway.Options{FIFORate: 1_000_000}) // so that benchmarks do not wait for the rate
	url, err := g.CreateQueue(t.Context(), name, attributes)
	testcheck.Must(t, err)

	p, err = publisher.Open(t.Context(), publisher.Options{Client: g.Client, QueueName: name})
	testcheck.Must(t, err)
	return p, g.Client, url
}

func TestMessageArrivesAsSent(t *testing.T) {
	for queue, delay := range map[string]time.Duration{"q": 5 * time.Second, "q.fifo": 0} {
		synctest.Test(t, func(t *testing.T) {
			p, client, url := openOnGateway(t, queue, nil)
			begin := time.Now()
			attributes := map[string]types.MessageAttributeValue{"key": {DataType: aws.String("Binary"), BinaryValue: []byte{0xff}}}
			const trace = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1"
			receipt, err := p.Publish(t.Context(), publisher.Message{Body: "<größe>", GroupID: "g", Delay: delay, Attributes: attributes, TraceHeader: trace})
			testcheck.Must(t, err)

			out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
				QueueUrl: &url, WaitTimeSeconds: 20,
				MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
			})
			testcheck.Must(t, err)
			if len(out.Messages) != 1 {
				t.Fatalf("received %d messages, want 1", len(out.Messages))
			}

			m := out.Messages[0]
			expectEqual(t, "the body", *m.Body, "<größe>")
			expectEqual(t, "the group", m.Attributes["MessageGroupId"], "g")
			expectEqual(t, "the attribute", string(m.MessageAttributes["key"].BinaryValue), "\xff")
			expectEqual(t, "the trace header", m.Attributes["AWSTraceHeader"], trace)
			expectEqual(t, "the delay", time.Since(begin).Round(time.Second), delay)
			expectEqual(t, "the receipt", receipt, publisher.Receipt{MessageID: *m.MessageId, SequenceNumber: m.Attributes["SequenceNumber"]})
		})
	}
}

func TestInvalidMessagesFailNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _, _ := openOnGateway(t, "q.fifo", map[string]string{"MaximumMessageSize": "1024"})
		var callers sync.WaitGroup
		for want, m := range map[string]publisher.Message{
			"MessageBody":            {},
			"InvalidMessageContents": {Body: "\x00"},
			"1024 bytes":             {Body: strings.Repeat("x", 1025)},
			"MessageGroupId":         {Body: "x", GroupID: "two words"},
			"MessageDeduplicationId": {Body: "x", DeduplicationID: strings.Repeat("x", 129)},
			"DataType":               {Body: "x", Attributes: map[string]types.MessageAttributeValue{"untyped": {}}},
		} {
			callers.Go(func() {
				_, err := p.Publish(t.Context(), m)
				expectText(t, err, want)
			})
			callers.Go(func() {
				_, err := p.Publish(t.Context(), publisher.Message{Body: "valid"})
				expectIs(t, err, nil)
			})
		}
		callers.Wait()
	})
}

func TestInvalidFIFOMessageIsNotOvertaken(t *testing.T) {
	emptyValue := types.MessageAttributeValue{DataType: aws.String("String"), StringValue: aws.String("")}
	eleven := make(map[string]types.MessageAttributeValue)
	for _, name := range strings.Fields(series("a", 0, 10)) {
		eleven[name] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &name}
	}

	for name, invalid := range map[string]publisher.Message{
		"empty body":        {},
		"control character": {Body: "\x1b"},
		"empty attribute":   {Body: "x", Attributes: map[string]types.MessageAttributeValue{"note": emptyValue}},
		"bad trace header":  {Body: "x", TraceHeader: "\x1b"},
		"long trace header": {Body: "x", TraceHeader: strings.Repeat("x", 4096)},
		"U+FFFE":            {Body: "\uFFFE"},
		"U+FFFF":            {Body: "\uFFFF"},
		"eleven attributes": {Body: "x", Attributes: eleven},
		"long ID":           {Body: "x", DeduplicationID: strings.Repeat("x", 129)},
		"umlaut in the ID":  {Body: "x", DeduplicationID: "größe"},
		"space in the ID":   {Body: "x", DeduplicationID: "two words"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, client, url := openOnGateway(t, "q.fifo", nil)
			messages := slices.Repeat([]publisher.Message{{Body: "valid"}}, 8)
			messages[3] = invalid

			n, err := p.PublishAll(t.Context(), slices.Values(messages))
			expectText(t, err, "index 3")
			expectEqual(t, name+": the result", n, 3)

			out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url, MaxNumberOfMessages: 10})
			testcheck.Must(t, err)
			expectEqual(t, name+": the stored messages", len(out.Messages), 3)
		})
	}
}

func TestMissingQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, client, url := openOnGateway(t, "q", nil)
		_, err := client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: &url})
		testcheck.Must(t, err)

		_, openErr := publisher.Open(t.Context(), publisher.Options{Client: client, QueueName: "q"})
		_, sendErr := p.PublishAll(t.Context(), generate(100, inOwnGroup))
		for _, err := range []error{openErr, sendErr} {
			if !errors.As(err, new(*types.QueueDoesNotExist)) {
				t.Errorf("got the error %v, want QueueDoesNotExist", err)
			}
		}
	})
}
