package topicd

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc/codes"

	"sqsgate/internal/testing/testcheck"
)

const unknownServiceWarning = "a client called a gRPC service that the embedded topic server lacks"

func TestUnknownServiceIsLoggedOncePerInterval(t *testing.T) {
	for name, opts := range map[string]Options{"without a login": {}, "without a token": {User: "root", Password: "secret"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log testcheck.Log
				opts.Logger = slog.New(slog.NewJSONHandler(&log, nil))
				ts, _ := startInMemory(t, opts)
				call := func(service string) {
					err := ts.conn.Invoke(t.Context(), "/"+service+"/Call", new(Ydb_Topic.DescribeTopicRequest), new(Ydb_Topic.DescribeTopicResponse))
					wantCode(t, err, codes.Unimplemented, "unknown service")
				}

				for range 3 {
					call("Ydb.Query.V1.QueryService")
					testcheck.Sleep(unknownServiceInterval / 3)
				}
				testcheck.Sleep(time.Second)
				call("\u202e" + strings.Repeat("x", 1000))

				lines := log.Lines(unknownServiceWarning)
				if len(lines) != 2 {
					t.Fatalf("got %d warnings, want 2:\n%s", len(lines), &log)
				}
				for i, want := range []string{"Ydb.Query.V1.QueryService", `\\u202e` + strings.Repeat("x", 99)} {
					if !strings.HasSuffix(lines[i], `"service":"`+want+`"}`) {
						t.Errorf("got the warning %s, want the service %s", lines[i], want)
					}
				}
			})
		})
	}
}

func TestOnlyAQueryOfTheSDKCausesTheWarning(t *testing.T) {
	var log testcheck.Log
	ts := start(t, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	ts.createTopic(t, "orders", 1, "reader")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	db, err := ydb.Open(ctx, "grpc://"+ts.addr+"/local")
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, db.Close(t.Context())) }()

	writer, err := db.Topic().StartWriter("orders", topicoptions.WithWriterWaitServerAck(true))
	testcheck.Must(t, err)
	testcheck.Must(t, writer.Write(ctx, topicwriter.Message{Data: strings.NewReader("paid")}))
	testcheck.Must(t, writer.Close(ctx))

	reader, err := db.Topic().StartReader("reader", topicoptions.ReadTopic("orders"))
	testcheck.Must(t, err)
	_, err = reader.ReadMessage(ctx)
	testcheck.Must(t, err)
	testcheck.Must(t, reader.Close(ctx))

	if log.Has(unknownServiceWarning) {
		t.Fatalf("a writer and a reader caused the warning:\n%s", &log)
	}

	queried := make(chan error, 1)
	go func() { queried <- db.Query().Exec(ctx, "ALTER TOPIC orders ADD CONSUMER audit") }()
	testcheck.Eventually(t, time.Minute, "the warning", func() bool { return log.Count(unknownServiceWarning, "Ydb.Query.V1.QueryService") == 1 })
	cancel()
	if err := <-queried; err == nil {
		t.Error("the query succeeded")
	}
}
