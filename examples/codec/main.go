// Command codec receives one message with the plain AWS SDK, decodes it and deletes it.
//
//	codec http://127.0.0.1:9324/000000000000/orders
package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/codec"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "codec:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: codec QUEUE-URL")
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
	client := sqs.NewFromConfig(cfg, func(o *sqs.Options) { o.BaseEndpoint = aws.String(endpoint) })
	got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &args[0], MaxNumberOfMessages: 1, WaitTimeSeconds: 20})
	if err != nil {
		return fmt.Errorf("receiving: %w", err)
	}
	for _, m := range got.Messages {
		// sqsgate returns BodyEncoding even if it is not requested. Plain text has none.
		data, err := codec.Decode(aws.ToString(m.Body), m.Attributes["BodyEncoding"])
		if err != nil {
			return fmt.Errorf("decoding message %s: %w", aws.ToString(m.MessageId), err)
		}
		fmt.Printf("%s\n", data)
		if _, err := client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &args[0], ReceiptHandle: m.ReceiptHandle}); err != nil {
			return fmt.Errorf("deleting: %w", err)
		}
	}
	return nil
}
