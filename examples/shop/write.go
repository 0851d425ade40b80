package main

import (
	"context"
	"fmt"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

func write(ctx context.Context, db *ydb.Driver) error {
	events := []struct{ tenant, customer, json string }{
		{"globex", "customer-42", `{"order": 1, "status": "paid"}`},
		{"acme", "customer-17", `{"order": 2, "status": "paid"}`},
		{"acme", "customer-17", `{"order": 2, "status": "shipped"}`},
	}

	writer, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo", Compression: topicclient.Zstd})
	if err != nil {
		return err
	}
	defer writer.Close(context.WithoutCancel(ctx))

	for _, e := range events {
		headers := map[string]string{"tenant": e.tenant}
		if err := writer.Write(ctx, topicclient.Message{Body: []byte(e.json), GroupID: e.customer, Attributes: headers}); err != nil {
			return err
		}
	}

	fmt.Println("wrote", len(events), "events")
	return nil
}
