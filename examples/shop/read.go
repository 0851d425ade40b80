package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// readTime is how long the reader runs. A real reader keeps running.
const readTime = 5 * time.Second

func read(ctx context.Context, db *ydb.Driver) error {
	reader, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "analytics", AddConsumer: true})
	if err != nil {
		return err
	}
	defer reader.Close(ctx)

	reading, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	if err := printEvents(reading, reader); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func printEvents(ctx context.Context, reader *topicclient.Reader) error {
	for m, err := range reader.Messages(ctx) {
		if err != nil {
			return err
		}
		fmt.Printf("%s %s copy=%t\n", m.Attributes["tenant"], m.Body, m.CopyForOther)
	}
	return nil
}
