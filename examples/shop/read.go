package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// readTime is how long the reader runs. A real reader keeps running.
const readTime = 5 * time.Second

func read(ctx context.Context, db *ydb.Driver) error {
	reading, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	if err := saveEvents(reading, db); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func saveEvents(ctx context.Context, db *ydb.Driver) error {
	reader, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "analytics", AddConsumer: true})
	if err != nil {
		return err
	}
	defer reader.Close(context.WithoutCancel(ctx))

	for batch, err := range reader.Batches(ctx, topicclient.BatchOptions{MaxMessages: 500, MaxWait: time.Second}) {
		if errors.Is(err, topicclient.ErrUndecodable) {
			log.Print("skipping a message: ", err)
			continue
		}
		if err != nil {
			return err
		}
		if err := save(batch); err != nil {
			return err // The batch stays uncommitted.
		}
	}
	return nil
}

// save stands for a bulk insert. It prints the batch with one write.
func save(batch []topicclient.Received) error {
	var rows []byte
	for _, m := range batch {
		rows = fmt.Appendf(rows, "%s %s\n", m.Attributes["tenant"], m.Body)
	}
	_, err := os.Stdout.Write(rows)
	return err
}
