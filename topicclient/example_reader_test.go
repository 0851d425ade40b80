package topicclient_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// This example saves events in batches. A batch is committed when the loop continues.
func ExampleReader_Batches() {
	db, done := exampleOrders("paid", "packed", "shipped", "returned") // a *ydb.Driver
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	r, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "analytics", AddConsumer: true})
	check(err)
	defer func() { check(r.Close(context.WithoutCancel(ctx))) }()
	for batch, err := range r.Batches(ctx, topicclient.BatchOptions{MaxMessages: 2, MaxWait: time.Minute}) {
		if errors.Is(err, topicclient.ErrUndecodable) {
			log.Print("skipping a message: ", err)
			continue
		}
		if errors.Is(err, context.Canceled) {
			break
		}
		check(err)

		fmt.Printf("saving %d events from offset %d\n", len(batch), batch[0].Offset)
		if batch[0].Offset == 2 {
			stop() // A real reader keeps running.
		}
	}
	// Output:
	// saving 2 events from offset 0
	// saving 2 events from offset 2
}

// This example handles the partitions in parallel. The handler fails once, and gets the batch again.
func ExampleReader_Consume() {
	db, done := exampleOrders("paid") // a *ydb.Driver
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	r, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "analytics", AddConsumer: true})
	check(err)
	defer func() { check(r.Close(context.WithoutCancel(ctx))) }()
	check(r.Consume(ctx, topicclient.ConsumeOptions{
		Handler: func(_ context.Context, batch []topicclient.Received) error {
			fmt.Printf("partition %d: %s\n", batch[0].Partition, batch[0].Body)
			if r.Stats().Failures == 0 {
				return errors.New("the database is down")
			}
			stop() // A real reader keeps running.
			return nil
		},
		Undecodable: func(_ context.Context, _ topicclient.Received, err error) error {
			log.Print("skipping a message: ", err)
			return nil
		},
	}))
	// Output:
	// partition 0: paid
	// partition 0: paid
}

// This example reads the last hour again, with a new consumer.
func ExampleOpenReader_startAt() {
	db, done := exampleOrders("paid") // a *ydb.Driver
	defer done()
	ctx := context.Background()

	r, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{
		Driver: db, Topic: "orders.fifo", Consumer: "audit", AddConsumer: true, StartAt: time.Now().Add(-time.Hour),
	})
	check(err)
	defer func() { check(r.Close(context.WithoutCancel(ctx))) }()
	for m, err := range r.Messages(ctx) {
		check(err)
		fmt.Printf("%s %s\n", m.GroupID, m.Body)
		if m.GroupID == "customer-17" {
			break // A real reader keeps running.
		}
	}
	// Output: customer-17 paid
}

// exampleOrders returns a driver for the topic orders.fifo, which has the given events of one customer.
func exampleOrders(events ...string) (db *ydb.Driver, done func()) {
	db, done = exampleTopic("orders.fifo")
	ctx := context.Background()
	w, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo"})
	check(err)
	for _, event := range events {
		check(w.Write(ctx, topicclient.Message{Body: []byte(event), GroupID: "customer-17"}))
	}
	check(w.Close(context.WithoutCancel(ctx)))
	return db, done
}
