//go:build e2e

package e2e

import (
	"io"
	"strings"
	"testing"

	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

// TestCompressedTopicCalls uses the Topic API with calls compressed by gzip, which
// several drivers offer as an option: discovery, unary calls and streams.
func TestCompressedTopicCalls(t *testing.T) {
	eachSurface(t, func(t *testing.T, d *Deployment) {
		db, err := ydb.Open(t.Context(), d.TopicDSN(),
			ydb.With(config.WithGrpcOptions(grpc.WithDefaultCallOptions(grpc.UseCompressor(gzip.Name)))))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := db.Close(t.Context()); err != nil {
				t.Error(err)
			}
		})
		if err := db.Topic().Create(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		w := openWriter(t, db, "t", "p", topictypes.CodecRaw)
		if err := w.Write(t.Context(), topicwriter.Message{Data: strings.NewReader("data")}); err != nil {
			t.Fatal(err)
		}
		m, err := openReader(t, db, "t", "c").ReadMessage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(m); err != nil || string(got) != "data" {
			t.Errorf("read %q, %v", got, err)
		}
	})
}
