// Command reader prints the messages of a topic with package topicclient, whether they were written with the Topic API
// or sent with SQS. It adds its consumer if the topic lacks it. Its commits do not affect the queue.
//
//	reader -topic orders.fifo -consumer analytics -count 3
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"google.golang.org/grpc"

	"sqsgate/topicclient"
)

const (
	startTimeout = 30 * time.Second
	// keepUnread is how long the topic keeps the messages that the reader has not committed.
	keepUnread = 7 * 24 * time.Hour
)

func main() {
	database := flag.String("ydb", "grpc://127.0.0.1:2136/local", "address and database of the Topic API")
	topic := flag.String("topic", "orders.fifo", "topic of an existing queue")
	consumer := flag.String("consumer", "analytics", "consumer to read with; it must not be a queue's")
	count := flag.Int("count", 0, "exit after this many messages (default: never)")
	flag.Parse()

	if err := run(context.Background(), *database, *topic, *consumer, *count); err != nil {
		fmt.Fprintln(os.Stderr, "reader:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, database, topic, consumer string, count int) error {
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	// Without this option, gRPC first waits for a DNS TXT record, and some DNS servers never respond to that query.
	skipTXTLookup := config.WithGrpcOptions(grpc.WithDisableServiceConfig())
	db, err := ydb.Open(starting, database, ydb.With(skipTXTLookup))
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer db.Close(ctx)

	if err := addConsumer(starting, db, topic, consumer); err != nil {
		return fmt.Errorf("adding the consumer: %w", err)
	}
	return read(ctx, topicclient.Consumer{Driver: db, Name: consumer}, topic, count)
}

// addConsumer adds the consumer to the topic, unless an earlier run has done so.
func addConsumer(ctx context.Context, db *ydb.Driver, topic, name string) error {
	description, err := db.Topic().Describe(ctx, topic)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(description.Consumers, func(c topictypes.Consumer) bool { return c.Name == name }) {
		return nil
	}

	added := topictypes.Consumer{Name: name, AvailabilityPeriod: new(keepUnread)}
	return db.Topic().Alter(ctx, topic, topicoptions.AlterWithAddConsumers(added))
}

func read(ctx context.Context, consumer topicclient.Consumer, topic string, count int) error {
	reader, err := consumer.Driver.Topic().StartReader(consumer.Name, topicoptions.ReadTopic(topic),
		topicclient.ReaderDecoders(),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync),
		topicoptions.WithReaderCommitTimeLagTrigger(0),
	)
	if err != nil {
		return err
	}
	defer reader.Close(ctx)

	for n := 0; count == 0 || n < count; n++ {
		stored, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		m, err := consumer.Decode(stored)
		if err != nil {
			return err
		}

		// A program that has recorded when its consumer was added can set Consumer.Added, and test m.MaySkip instead.
		note := ""
		if m.CopyForOther {
			note = " (copy for another consumer)"
		}
		fmt.Printf("%s %v %s%s\n", m.GroupID, m.Attributes, m.Body, note)
		if err := reader.Commit(ctx, stored); err != nil {
			return err
		}
	}
	return nil
}
