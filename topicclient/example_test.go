package topicclient_test

import (
	"context"
	"fmt"
	"net"
	"os"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// This example writes a compressed event, and reads it with the consumer "analytics".
func Example() {
	db, done := exampleTopic("orders.fifo") // a *ydb.Driver
	defer done()
	ctx := context.Background()

	w, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo", Compression: topicclient.Zstd})
	check(err)
	defer func() { check(w.Close(context.WithoutCancel(ctx))) }()
	check(w.Write(ctx, topicclient.Message{
		Body:       []byte(`{"status":"paid"}`),
		GroupID:    "customer-17",
		Attributes: map[string]string{"tenant": "acme"},
	}))

	reader, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: db, Topic: "orders.fifo", Consumer: "analytics", AddConsumer: true})
	check(err)
	defer func() { check(reader.Close(context.WithoutCancel(ctx))) }()
	for m, err := range reader.Messages(ctx) {
		check(err)
		fmt.Printf("%s %s %s\n", m.GroupID, m.Attributes["tenant"], m.Body)
		if m.GroupID == "customer-17" {
			break // A real reader keeps running.
		}
	}
	// Output: customer-17 acme {"status":"paid"}
}

// This example writes events in order from one goroutine, without a round trip for each.
func ExampleWriter_WriteAsync() {
	db, done := exampleTopic("orders.fifo") // a *ydb.Driver
	defer done()
	ctx := context.Background()

	w, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo"})
	check(err)
	defer func() { check(w.Close(context.WithoutCancel(ctx))) }()
	for _, status := range []string{"paid", "shipped"} {
		m := topicclient.Message{Body: []byte(status), GroupID: "customer-17"}
		check(w.WriteAsync(ctx, m, func(err error) { fmt.Println(status, err) }))
	}
	check(w.Flush(ctx))
	// Output:
	// paid <nil>
	// shipped <nil>
}

// exampleTopic starts a topic server with one topic, and connects to it.
func exampleTopic(topic string) (db *ydb.Driver, done func()) {
	ctx := context.Background()
	server, err := testserver.Open(topicd.Options{Profile: topicd.Profile(os.Getenv(exampleProfileVariable))})
	check(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	server.ListenOn(listener)

	db, err = ydb.Open(ctx, "grpc://"+listener.Addr().String()+"/local", topicclient.DriverOptions())
	check(err)
	check(db.Topic().Create(ctx, topic))
	return db, func() {
		check(db.Close(context.WithoutCancel(ctx)))
		check(server.Close())
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
