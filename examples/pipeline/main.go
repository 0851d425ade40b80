// Command pipeline mixes the Topic API and SQS on one queue. It writes a raw, a gzip and a zstd message with
// package topicclient, sends a fourth with the AWS SDK, and reads all four through the Topic API. They stay in the
// queue for SQS clients to receive.
//
//	pipeline -sqs http://127.0.0.1:9324 -ydb grpc://127.0.0.1:2136/local
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"google.golang.org/grpc"

	"sqsgate/topicclient"
)

const (
	// name is the name of the queue, and so of its topic.
	name = "events"
	// consumer belongs to the Topic API reader. It must not be the queue's own consumer.
	consumer = "analytics"
	group    = "customer-17"
	sqsBody  = "hello from SQS"
	// keepUnread is how long the topic keeps the messages that the reader has not committed.
	keepUnread = 7 * 24 * time.Hour
)

func main() {
	endpoint := flag.String("sqs", "http://127.0.0.1:9324", "URL of the SQS port")
	database := flag.String("ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	flag.Parse()
	if err := run(*endpoint, *database); err != nil {
		fmt.Fprintln(os.Stderr, "pipeline:", err)
		os.Exit(1)
	}
}

func run(endpoint, database string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	// A gateway without access keys accepts any key.
	key := aws.Credentials{AccessKeyID: cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), "any"), SecretAccessKey: cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), "any")}
	credentials := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil })
	client := sqs.New(sqs.Options{BaseEndpoint: &endpoint, Region: "us-east-1", Credentials: credentials})
	queue, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(name)})
	if err != nil {
		return fmt.Errorf("creating the queue: %w", err)
	}

	// Without this option, gRPC first waits for a DNS TXT record, and some DNS servers never respond to that query.
	skipTXTLookup := config.WithGrpcOptions(grpc.WithDisableServiceConfig())
	db, err := ydb.Open(ctx, database, ydb.With(skipTXTLookup))
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer db.Close(context.WithoutCancel(ctx))
	if err := addConsumer(ctx, db); err != nil {
		return fmt.Errorf("adding the consumer: %w", err)
	}

	for _, m := range []struct {
		compression topicclient.Compression
		body        string
	}{
		{topicclient.Uncompressed, "hello in plain text"},
		{topicclient.Gzip, "hello in gzip"},
		{topicclient.Zstd, "hello in zstd"},
	} {
		if err := write(ctx, db, m.compression, m.body); err != nil {
			return fmt.Errorf("writing %q: %w", m.body, err)
		}
		fmt.Println("Topic API wrote:", m.body)
	}

	_, err = client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: queue.QueueUrl, MessageBody: aws.String(sqsBody), MessageGroupId: aws.String(group)})
	if err != nil {
		return fmt.Errorf("sending: %w", err)
	}
	fmt.Println("SQS sent:", sqsBody)

	if err := read(ctx, db); err != nil {
		return fmt.Errorf("reading: %w", err)
	}
	return nil
}

// addConsumer adds the reader's consumer to the topic, unless an earlier run has done so.
func addConsumer(ctx context.Context, db *ydb.Driver) error {
	topic, err := db.Topic().Describe(ctx, name)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(topic.Consumers, func(c topictypes.Consumer) bool { return c.Name == consumer }) {
		return nil
	}

	// Without an availability period, unread messages stay only for the topic's retention period. An important
	// consumer would keep them forever, even after this program is abandoned. YDB before 25.4 ignores the period.
	added := topictypes.Consumer{Name: consumer, AvailabilityPeriod: new(keepUnread)}
	return db.Topic().Alter(ctx, name, topicoptions.AlterWithAddConsumers(added))
}

// write stores one message. A real program keeps its writer open.
func write(ctx context.Context, db *ydb.Driver, compression topicclient.Compression, body string) error {
	writer, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: name, Compression: compression})
	if err != nil {
		return err
	}
	defer writer.Close(context.WithoutCancel(ctx))
	return writer.Write(ctx, topicclient.Message{Body: []byte(body), GroupID: group})
}

// read prints the topic's messages up to the one that was sent with SQS. Its commits do not affect the queue.
func read(ctx context.Context, db *ydb.Driver) error {
	reader, err := db.Topic().StartReader(consumer, topicoptions.ReadTopic(name),
		topicclient.ReaderDecoders(),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync),
	)
	if err != nil {
		return err
	}
	defer reader.Close(context.WithoutCancel(ctx))

	analytics := topicclient.Consumer{Driver: db, Name: consumer}
	for {
		stored, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		m, err := analytics.Decode(stored)
		if err != nil {
			return err
		}
		fmt.Printf("Topic API read: %q of group %q\n", m.Body, m.GroupID)
		if err := reader.Commit(ctx, stored); err != nil {
			return err
		}
		if string(m.Body) == sqsBody {
			return nil
		}
	}
}
