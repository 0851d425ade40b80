package mixed_test

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
)

// openSDK connects YDB's SDK to the server in memory, so that it runs in virtual time. The caller closes it with closeSDK.
func openSDK(t *testing.T, server *testserver.Server) *sdk.Driver {
	t.Helper()
	pipe := testpipe.Listen()
	server.ListenOn(pipe)

	dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return pipe.Dial(ctx) })
	db, err := sdk.Open(t.Context(), "grpc://127.0.0.1:0/local", sdk.With(config.WithGrpcOptions(dialer)), sdk.WithBalancer(balancers.SingleConn()))
	testcheck.Must(t, err)
	return db
}

// closeSDK closes a driver, a reader or a writer.
func closeSDK(t *testing.T, client interface{ Close(context.Context) error }) {
	t.Helper()
	testcheck.Must(t, client.Close(t.Context()))
}

func addConsumerWithSDK(t *testing.T, db *sdk.Driver, topic string, consumer topictypes.Consumer) {
	t.Helper()
	testcheck.Must(t, db.Topic().Alter(t.Context(), topic, topicoptions.AlterWithAddConsumers(consumer)))
}

func writeWithSDK(t *testing.T, db *sdk.Driver, topic string, codec topictypes.Codec, bodies ...string) {
	t.Helper()
	w, err := db.Topic().StartWriter(topic, topicoptions.WithWriterWaitServerAck(true), topicoptions.WithWriterCodec(codec))
	testcheck.Must(t, err)
	defer closeSDK(t, w)

	for _, body := range bodies {
		testcheck.Must(t, w.Write(t.Context(), topicwriter.Message{Data: strings.NewReader(body)}))
	}
}

// readAndCommit reads for ten seconds, and returns the sorted bodies. The server must acknowledge each commit.
func readAndCommit(t *testing.T, db *sdk.Driver, topic, consumer string) (bodies []string) {
	t.Helper()
	r, err := db.Topic().StartReader(consumer, topicoptions.ReadTopic(topic),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync), topicoptions.WithReaderCommitTimeLagTrigger(0))
	testcheck.Must(t, err)
	defer closeSDK(t, r)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for {
		m, err := r.ReadMessage(ctx)
		if ctx.Err() != nil {
			slices.Sort(bodies)
			return bodies
		}
		testcheck.Must(t, err)

		body, err := io.ReadAll(m)
		testcheck.Must(t, err)
		bodies = append(bodies, string(body))
		testcheck.Must(t, r.Commit(ctx, m))
	}
}
