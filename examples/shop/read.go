package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/topicclient"
)

// idle is how long the reader waits for another event. A real reader keeps running.
const idle = 5 * time.Second

func read(ctx context.Context, db *ydb.Driver) error {
	if err := addConsumer(ctx, db); err != nil {
		return fmt.Errorf("adding the consumer: %w", err)
	}

	analytics := topicclient.Consumer{Driver: db, Name: "analytics"}
	reader, err := db.Topic().StartReader(analytics.Name, topicoptions.ReadTopic("orders.fifo"), topicclient.ReaderDecoders())
	if err != nil {
		return err
	}
	defer reader.Close(ctx)

	for {
		stored, err := next(ctx, reader)
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			return nil
		}
		if err != nil {
			return err
		}

		m, err := analytics.Decode(stored)
		if err != nil {
			return err
		}
		fmt.Printf("%s %s copy=%t\n", m.Attributes["tenant"], m.Body, m.CopyForOther)

		if err := reader.Commit(ctx, stored); err != nil {
			return err
		}
	}
}

func next(ctx context.Context, reader *topicreader.Reader) (*topicreader.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, idle)
	defer cancel()
	return reader.ReadMessage(ctx)
}

func addConsumer(ctx context.Context, db *ydb.Driver) error {
	topic, err := db.Topic().Describe(ctx, "orders.fifo")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(topic.Consumers, func(c topictypes.Consumer) bool { return c.Name == "analytics" }) {
		return nil
	}

	added := topictypes.Consumer{Name: "analytics", AvailabilityPeriod: new(7 * 24 * time.Hour)}
	return db.Topic().Alter(ctx, "orders.fifo", topicoptions.AlterWithAddConsumers(added))
}
