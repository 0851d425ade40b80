package topicclient_test

import (
	"context"
	"fmt"
	"net"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// This example writes a compressed event, and reads it with the consumer "analytics".
func Example() {
	db, done := exampleTopic("orders.fifo", "analytics") // a *ydb.Driver
	defer done()
	ctx := context.Background()

	w, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo", Compression: topicclient.Zstd})
	check(err)
	defer func() { check(w.Close(ctx)) }()
	check(w.Write(ctx, topicclient.Message{
		Body:       []byte(`{"status":"paid"}`),
		GroupID:    "customer-17",
		Attributes: map[string]string{"tenant": "acme"},
	}))

	reader, err := db.Topic().StartReader("analytics", topicoptions.ReadTopic("orders.fifo"), topicclient.ReaderDecoders())
	check(err)
	defer func() { check(reader.Close(ctx)) }()
	analytics := topicclient.Consumer{Driver: db, Name: "analytics"}

	stored, err := reader.ReadMessage(ctx)
	check(err)
	m, err := analytics.Decode(stored)
	check(err)
	fmt.Printf("%s %s %s\n", m.GroupID, m.Attributes["tenant"], m.Body)
	check(reader.Commit(ctx, stored))
	// Output: customer-17 acme {"status":"paid"}
}

// exampleTopic starts a topic server with one topic, and connects to it.
func exampleTopic(topic, consumer string) (db *ydb.Driver, done func()) {
	ctx := context.Background()
	server, err := testserver.Open(topicd.Options{})
	check(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	server.ListenOn(listener)

	db, err = ydb.Open(ctx, "grpc://"+listener.Addr().String()+"/local")
	check(err)
	check(db.Topic().Create(ctx, topic, topicoptions.CreateWithConsumer(topictypes.Consumer{Name: consumer})))
	return db, func() {
		check(db.Close(ctx))
		check(server.Close())
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
