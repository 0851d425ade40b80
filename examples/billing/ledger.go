package main

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// ledger is a sink that stores each event exactly once, and puts bad ones into the table rejected.
type ledger struct{ db *pgxpool.Pool }

func (l ledger) run(ctx context.Context, driver *ydb.Driver) error {
	reader, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{
		Driver: driver, Topic: queue, Consumer: "ledger", AddConsumer: true, Logger: slog.Default(),
		Positions: topicclient.Positions{Load: l.loadPosition, Store: l.storePosition},
	})
	if err != nil {
		return err
	}
	defer reader.Close(context.WithoutCancel(ctx))
	return reader.Consume(ctx, topicclient.ConsumeOptions{Handler: l.store, BadMessage: l.reject, Undecodable: l.reject})
}

func (l ledger) store(ctx context.Context, batch []topicclient.Received) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var events []string
	for _, m := range batch {
		if m.CopyForOther { // The reader itself skips a redriven copy only if its original is newer than the consumer.
			slog.Info("skipping the copy of an early event", "partition", m.Partition, "offset", m.Offset)
			continue
		}
		events = append(events, string(m.Body))
	}

	err := pgx.BeginFunc(ctx, l.db, func(tx pgx.Tx) error {
		if err := advance(ctx, tx, batch[0].Partition, batch[0].Offset, batch[len(batch)-1].Offset+1); err != nil {
			return err
		}
		return insert(ctx, tx, "ledger", events)
	})
	if isBadRow(err) {
		return fmt.Errorf("%w: %w", topicclient.ErrBadMessage, err)
	}
	return err
}

func (l ledger) reject(ctx context.Context, m topicclient.Received, reason error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := l.db.Exec(ctx, "INSERT INTO rejected VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING", m.Partition, m.Offset, m.Body, reason.Error())
	return err
}
