package publisher_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"sqsgate/internal/testing/testgateway"
	"sqsgate/publisher"
)

// This example sends an event twice. The FIFO queue stores it once, because both sends have
// the same deduplication ID.
func Example() {
	client, done := exampleQueue("orders.fifo") // an *sqs.Client
	defer done()
	ctx := context.Background()

	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: "orders.fifo"})
	check(err)

	paid := publisher.Message{Body: "paid", GroupID: "order-17", DeduplicationID: "order-17-paid"}
	first, err := p.Publish(ctx, paid)
	check(err)
	second, err := p.Publish(ctx, paid)
	check(err)

	fmt.Println("same message:", first.MessageID == second.MessageID)
	// Output: same message: true
}

// The iterator could read a file or a database cursor of any length. For a slice, use slices.Values.
func ExamplePublisher_PublishAll() {
	client, done := exampleQueue("invoices.fifo")
	defer done()
	ctx := context.Background()

	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: "invoices.fifo"})
	check(err)

	n, err := p.PublishAll(ctx, func(yield func(publisher.Message) bool) {
		for i := range 500 {
			m := publisher.Message{Body: fmt.Sprint("invoice ", i), GroupID: fmt.Sprint("customer-", i%50)}
			if !yield(m) {
				return
			}
		}
	})
	fmt.Println(n, err)
	// Output: 500 <nil>
}

// An error keeps the code that SQS has returned.
func ExamplePublisher_Publish_errorCode() {
	client, done := exampleQueue("events")
	defer done()
	ctx := context.Background()

	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: "events"})
	check(err)

	_, err = p.Publish(ctx, publisher.Message{Body: "SQS forbids \x00"})
	if rejection, ok := errors.AsType[smithy.APIError](err); ok {
		fmt.Println(rejection.ErrorCode())
	}
	// Output: InvalidMessageContents
}

// exampleQueue starts a gateway in memory with one queue.
func exampleQueue(name string) (client *sqs.Client, done func()) {
	g, err := testgateway.Open(testgateway.Options{})
	check(err)
	_, err = g.CreateQueue(context.Background(), name, nil)
	check(err)
	return g.Client, func() { check(g.Close()) }
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
