// Command pipeline mixes the Topic API and SQS on one queue. It writes a raw, a gzip and a zstd message with the
// YDB SDK, sends a fourth with the AWS SDK, and reads all four through the Topic API. They stay in the queue
// for SQS clients to receive.
//
//	pipeline -sqs http://127.0.0.1:9324 -ydb grpc://127.0.0.1:2136/local
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/klauspost/compress/zstd"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"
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
	defer db.Close(ctx)
	if err := addConsumer(ctx, db); err != nil {
		return fmt.Errorf("adding the consumer: %w", err)
	}

	for _, m := range []struct {
		codec topictypes.Codec
		body  string
	}{
		{topictypes.CodecRaw, "hello in plain text"},
		{topictypes.CodecGzip, "hello in gzip"},
		{topictypes.CodecZstd, "hello in zstd"},
	} {
		if err := write(ctx, db, m.codec, m.body); err != nil {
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

// write stores one message, which the SDK compresses with the codec. A real program keeps its writer open.
func write(ctx context.Context, db *ydb.Driver, codec topictypes.Codec, body string) error {
	writer, err := db.Topic().StartWriter(name,
		// The producer ID chooses the partition, so this puts the group where SQS senders put it.
		// Before YDB 26.3, such a writer can crash a YDB node during a split; see docs/ydb.md#versions.
		topicoptions.WithWriterProducerID(group),
		topicoptions.WithWriterCodec(codec),
		// The SDK has only raw and gzip built in.
		topicoptions.WithWriterAddEncoder(topictypes.CodecZstd, func(w io.Writer) (io.WriteCloser, error) { return zstd.NewWriter(w) }),
		topicoptions.WithWriterWaitServerAck(true),
	)
	if err != nil {
		return err
	}
	defer writer.Close(ctx)
	return writer.Write(ctx, topicwriter.Message{
		Data:     strings.NewReader(body),
		Metadata: map[string][]byte{"__key": []byte(group)}, // SQS clients see it as MessageGroupId.
	})
}

// read prints the topic's messages up to the one that was sent with SQS. Its commits do not affect the queue.
func read(ctx context.Context, db *ydb.Driver) error {
	reader, err := db.Topic().StartReader(consumer, topicoptions.ReadTopic(name),
		topicoptions.WithAddDecoder(topictypes.CodecZstd, func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r) }),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync),
	)
	if err != nil {
		return err
	}
	defer reader.Close(ctx)
	for {
		m, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(m)
		if err != nil {
			return err
		}
		fmt.Printf("Topic API read: %q of group %q\n", body, m.Metadata["__key"])
		if err := reader.Commit(ctx, m); err != nil {
			return err
		}
		if string(body) == sqsBody {
			return nil
		}
	}
}
