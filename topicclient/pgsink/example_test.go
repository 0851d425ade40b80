package pgsink_test

import (
	"context"
	"log"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
	"sqsgate/topicclient/pgsink"
)

func Example() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, "postgres://localhost/shop")
	if err != nil {
		log.Fatal(err)
	}
	db, err := ydb.Open(ctx, "grpc://127.0.0.1:2136/local", topicclient.DriverOptions())
	if err != nil {
		log.Fatal(err)
	}

	sink, err := pgsink.New(pgsink.Options{
		Pool:   pool,
		Reader: topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "history", AddConsumer: true},
		Handler: func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
			row := func(i int) ([]any, error) { return []any{batch[i].GroupID, batch[i].Body}, nil }
			rows := pgx.CopyFromSlice(len(batch), row)
			_, err := tx.CopyFrom(ctx, pgx.Identifier{"history"}, []string{"customer", "event"}, rows)
			return err
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	log.Print(sink.Run(ctx))
}
