//go:build e2e

package e2e

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testing/testcheck"
)

// Two servers imitate containers whose Topic API has the same inner port. One is published under that port, and
// the other under the port of a relay. A client of the relay must stay with the server behind it.
func TestPipelineThroughAMappedPort(t *testing.T) {
	t.Parallel()
	neighbor := newDeployment(t, embedded)
	_, innerPort, err := net.SplitHostPort(neighbor.addresses().Topic)
	testcheck.Must(t, err)
	addressed := newDeployment(t, embedded, "--topic-listen", net.JoinHostPort(ownLoopback(), innerPort))
	mapping := newRelay(t, addressed.addresses().Topic)

	layout := attributes{"YdbMinActivePartitions": "4"}
	queue := addressed.Actions(t, jsonProtocol).Create(t, "events", layout)
	neighborQueue := neighbor.Actions(t, jsonProtocol).Create(t, "events", layout)

	ctx, cancel := context.WithTimeout(t.Context(), topicTimeout)
	defer cancel()
	db, err := ydb.Open(ctx, "grpc://"+mapping.address+"/local")
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, db.Close(context.Background())) })
	reader := openReader(t, db, "events", "analytics")

	const sent, written = "from SQS", "from the Topic API"
	queue.Send(sent)
	writer := openWriter(t, db, "events", "producer", topictypes.CodecRaw)
	testcheck.Must(t, writer.Write(ctx, topicwriter.Message{Data: strings.NewReader(written)}))
	testcheck.Must(t, writer.Close(ctx))

	neighborQueue.WantNone(1)
	want := []string{sent, written}
	got := map[string][]string{"the queue": bodies(queue.ReceiveAll(len(want)))}
	for range want {
		message, err := reader.ReadMessage(ctx)
		testcheck.Must(t, err)
		data, err := io.ReadAll(message)
		testcheck.Must(t, err)
		got["the reader"] = append(got["the reader"], string(data))
	}

	for receiver, texts := range got {
		slices.Sort(texts)
		if !slices.Equal(texts, want) {
			t.Errorf("%s got %q, want %q", receiver, texts, want)
		}
	}
}
