// Command worker prints the messages of a queue and deletes them.
//
//	worker http://127.0.0.1:9324/000000000000/orders
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/codec"
	"sqsgate/worker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		os.Exit(1)
	}
}

// run consumes the queue until ctx ends, then lets running handlers finish.
func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: worker QUEUE-URL")
	}
	queue, err := url.Parse(args[0])
	if err != nil {
		return fmt.Errorf("parsing the queue URL: %w", err)
	}

	// The SDK rejects a custom endpoint if the AWS configuration prefers Amazon's dual-stack or FIPS hosts.
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithUseDualStackEndpoint(aws.DualStackEndpointStateDisabled),
		config.WithUseFIPSEndpoint(aws.FIPSEndpointStateDisabled))
	if err != nil {
		return fmt.Errorf("configuring the AWS SDK: %w", err)
	}
	endpoint := queue.Scheme + "://" + queue.Host
	w, err := worker.New(worker.Options{
		Client:   sqs.NewFromConfig(cfg, func(o *sqs.Options) { o.BaseEndpoint = aws.String(endpoint) }),
		QueueURL: args[0],
		Handler:  handle,
		Logger:   slog.Default(),
	})
	if err != nil {
		return err
	}
	return w.Run(ctx)
}

// handle prints a message. It drops a message that is corrupt or too large, and retries one
// whose encoding it does not know.
func handle(_ context.Context, m worker.Message) worker.Outcome {
	data, err := m.Decode()
	switch {
	case errors.Is(err, codec.ErrCorrupted), errors.Is(err, codec.ErrTooLarge):
		return worker.Drop()
	case err != nil:
		return worker.RetryAfter(time.Minute)
	}
	fmt.Printf("%s\n", data)
	return worker.Ack()
}
