// Command reader prints the messages of a topic with package topicclient, whether they were written with the Topic API
// or sent with SQS. It adds its consumer if the topic lacks it. Its commits do not affect the queue.
//
//	reader -topic orders.fifo -consumer analytics -count 3
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

const startTimeout = 30 * time.Second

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

	db, err := ydb.Open(starting, database, topicclient.DriverOptions())
	if err != nil {
		return fmt.Errorf("connecting to the Topic API: %w", err)
	}
	defer db.Close(context.WithoutCancel(ctx))

	reader, err := topicclient.OpenReader(starting, topicclient.ReaderOptions{Driver: db, Topic: topic, Consumer: consumer, AddConsumer: true})
	if err != nil {
		return err
	}
	defer reader.Close(context.WithoutCancel(ctx))
	return printMessages(ctx, reader, count)
}

func printMessages(ctx context.Context, reader *topicclient.Reader, count int) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	printed := 0
	for m, err := range reader.Messages(ctx) {
		if errors.Is(err, context.Canceled) {
			break
		}
		if errors.Is(err, topicclient.ErrUndecodable) {
			fmt.Fprintln(os.Stderr, "reader: skipping a message:", err)
			continue
		}
		if err != nil {
			return err
		}

		fmt.Printf("%s %v %s\n", m.GroupID, m.Attributes, m.Body)

		printed++
		if printed == count {
			stop() // Unlike a break, this lets the reader commit the message.
		}
	}
	return nil
}
