package main

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5/pgxpool"

	"sqsgate/topicclient/pgsink"
	"sqsgate/worker"
)

// charges is a sink that gets each event at least once, and leaves bad ones to the dead-letter queue.
type charges struct{ db *pgxpool.Pool }

func (c charges) run(ctx context.Context, client *sqs.Client) error {
	w, err := worker.New(worker.Options{
		Client: client, QueueName: queue, BulkHandler: c.store, HandlerTimeout: timeout, Logger: slog.Default(),
	})
	if err != nil {
		return err
	}
	return w.Run(ctx)
}

// store relies on the queue's redrive policy, under which a batch has at most one event of each customer.
func (c charges) store(ctx context.Context, batch []worker.Message) []worker.Outcome {
	var events []string
	for _, m := range batch {
		events = append(events, m.Body)
	}

	err := insert(ctx, c.db, "charges", events)
	switch {
	case err == nil:
		return slices.Repeat([]worker.Outcome{worker.Ack()}, len(batch))
	case !pgsink.IsBadRow(err):
		return slices.Repeat([]worker.Outcome{worker.Wait(err)}, len(batch))
	case len(batch) == 1:
		slog.Warn("bad event", "message_id", batch[0].ID, "error", err)
		return []worker.Outcome{worker.RetryAfter(time.Second)}
	}
	half := len(batch) / 2
	return append(c.store(ctx, batch[:half]), c.store(ctx, batch[half:])...)
}
