package main

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
	"sqsgate/topicclient/pgsink"
)

// runLedger runs a command of the sink that stores each event exactly once. name is both its table and its consumer.
func runLedger(ctx context.Context, command, name string, db *pgxpool.Pool, driver *ydb.Driver) error {
	sink, err := pgsink.New(pgsink.Options{
		Pool:   db,
		Reader: topicclient.ReaderOptions{Driver: driver, Topic: queue, Consumer: name, AddConsumer: true, Logger: slog.Default()},
		Handler: func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
			var events []string
			for _, m := range batch {
				events = append(events, string(m.Body))
			}
			return insert(ctx, tx, name, events)
		},
	})
	if err != nil {
		return err
	}

	switch command {
	case "retry":
		stored, bad, err := sink.Retry(ctx)
		fmt.Println("stored", stored, "events;", bad, "are still bad")
		return err
	case "follow":
		return sink.Follow(ctx)
	case "rewind":
		return sink.Rewind(ctx)
	}
	return sink.Run(ctx)
}
