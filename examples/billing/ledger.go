package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
	"sqsgate/topicclient/pgsink"
)

// ledger is the sink that stores each event exactly once.
type ledger struct {
	name    string // of both its table and its consumer
	rejects bool   // whether it sets bad events aside, instead of waiting for their repair
}

// run runs one of the ledger's commands.
func (l ledger) run(ctx context.Context, command string, db *pgxpool.Pool, driver *ydb.Driver) error {
	options := pgsink.Options{
		Pool:   db,
		Reader: topicclient.ReaderOptions{Driver: driver, Topic: queue, Consumer: l.name, AddConsumer: true},
		Handler: func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
			var events []string
			for _, m := range batch {
				events = append(events, string(m.Body))
			}
			return insert(ctx, tx, l.name, events)
		},
	}
	if l.rejects {
		options.Reject = pgsink.IsBadRow
	}
	sink, err := pgsink.New(options)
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
	case "drop":
		return sink.Drop(ctx)
	}
	return sink.Run(ctx)
}
