// Command orders creates a FIFO queue, sends the events of three orders, and prints the queue's
// messages until it is interrupted. The events of each order arrive in sequence.
//
//	AWS_ENDPOINT_URL=http://127.0.0.1:9324 orders
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/publisher"
	"sqsgate/worker"
)

const queue = "example-orders.fifo"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "orders:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	// The SDK rejects a custom endpoint if the AWS configuration prefers Amazon's dual-stack or FIPS hosts.
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithUseDualStackEndpoint(aws.DualStackEndpointStateDisabled),
		config.WithUseFIPSEndpoint(aws.FIPSEndpointStateDisabled))
	if err != nil {
		return fmt.Errorf("configuring the AWS SDK: %w", err)
	}
	if cfg.BaseEndpoint == nil { // the SDK would create the queue in your AWS account
		return errors.New("set AWS_ENDPOINT_URL to the gateway's URL, such as http://127.0.0.1:9324")
	}
	client := sqs.NewFromConfig(cfg)

	_, err = client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(queue), Attributes: map[string]string{"FifoQueue": "true"}})
	if err != nil {
		return fmt.Errorf("creating the queue: %w", err)
	}

	p, err := publisher.Open(ctx, publisher.Options{Client: client, QueueName: queue})
	if err != nil {
		return err
	}
	n, err := p.PublishAll(ctx, events)
	if err != nil {
		return err
	}
	fmt.Printf("Sent %d events. Press Ctrl-C to stop the worker.\n", n)

	w, err := worker.New(worker.Options{Client: client, QueueName: queue, Handler: handle, Logger: slog.Default()})
	if err != nil {
		return err
	}
	return w.Run(ctx)
}

// events uses one message group for each order.
func events(yield func(publisher.Message) bool) {
	for _, event := range []string{"created", "paid", "shipped"} {
		for _, order := range []string{"order-1", "order-2", "order-3"} {
			if !yield(publisher.Message{Body: event, GroupID: order}) {
				return
			}
		}
	}
}

func handle(_ context.Context, m worker.Message) worker.Outcome {
	fmt.Printf("%s: %q\n", m.GroupID, m.Body)
	return worker.Ack()
}
