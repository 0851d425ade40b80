package libraries

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/publisher"
	"sqsgate/worker"
)

// A Topic API writer is not bound by SQS's rules for attributes, but a handler that forwards its message is.
// It gets every header. SQS rejects more than ten, and accepts any ten that the handler chooses.
func TestHandlerForwardsAMessageWithHeaders(t *testing.T) {
	t.Parallel()
	record := codec.Record{Codec: codec.Raw, Data: []byte("paid"), Metadata: []codec.Item{
		{Key: "AWS.reserved", Value: []byte("1")},
		{Key: "a space", Value: []byte("1")},
		{Key: "binary", Value: []byte{0, 0xff}},
		{Key: "empty"},
	}}
	for i := range 12 {
		record.Metadata = append(record.Metadata, codec.Item{Key: fmt.Sprint("h", i), Value: []byte("1")})
	}

	synctest.Test(t, func(t *testing.T) {
		server := testgateway.Start(t, testgateway.Options{})
		events, err := server.CreateQueue(t.Context(), "events", nil)
		testcheck.Must(t, err)
		next, err := server.CreateQueue(t.Context(), "next", nil)
		testcheck.Must(t, err)
		testcheck.Must(t, server.Write(t.Context(), "events", record))

		p, err := publisher.Open(t.Context(), publisher.Options{Client: server.Client, QueueURL: next})
		testcheck.Must(t, err)
		running, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		forward := func(ctx context.Context, m worker.Message) worker.Outcome {
			defer stop()
			if len(m.Attributes) != 13 {
				t.Errorf("the handler got the attributes %v, want binary and h0 to h11", m.Attributes)
			}

			_, err := p.Publish(ctx, publisher.Message{Body: m.Body, Attributes: m.Attributes})
			if rejection, ok := errors.AsType[smithy.APIError](err); !ok || rejection.ErrorCode() != "InvalidParameterValue" {
				t.Errorf("forwarding all attributes returned %v, want InvalidParameterValue", err)
			}

			for _, name := range []string{"h9", "h10", "h11"} {
				delete(m.Attributes, name)
			}
			if _, err := p.Publish(ctx, publisher.Message{Body: m.Body, Attributes: m.Attributes}); err != nil {
				t.Errorf("forwarding ten attributes: %v", err)
			}
			return worker.Ack()
		}
		w, err := worker.New(worker.Options{Client: server.Client, QueueURL: events, Concurrency: 1, Handler: forward})
		testcheck.Must(t, err)
		testcheck.Must(t, w.Run(running))

		got, err := server.Client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl: &next, MaxNumberOfMessages: 10, MessageAttributeNames: []string{"All"}, WaitTimeSeconds: 5,
		})
		testcheck.Must(t, err)
		if len(got.Messages) != 1 {
			t.Fatalf("received %d messages, want 1", len(got.Messages))
		}

		attributes := got.Messages[0].MessageAttributes
		if len(attributes) != 10 || string(attributes["binary"].BinaryValue) != "\x00\xff" || aws.ToString(attributes["h0"].StringValue) != "1" {
			t.Errorf("the attributes are %v, want ten, including binary and h0", attributes)
		}
	})
}
