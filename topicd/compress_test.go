package topicd

import (
	"io"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"

	"sqsgate/internal/testing/testsize"
)

// Compressed calls are served, and their responses use the same compression. The Java, Python and JDBC drivers
// have an option for it; ydb-go-sdk takes it as a gRPC option.
func TestCompressedCalls(t *testing.T) {
	for _, compressor := range []string{gzip.Name, "deflate"} {
		t.Run(compressor, func(t *testing.T) {
			ts := start(t, Options{})
			db, err := ydb.Open(t.Context(), "grpc://"+ts.addr+"/local",
				ydb.With(config.WithGrpcOptions(grpc.WithDefaultCallOptions(grpc.UseCompressor(compressor)))))
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := db.Close(t.Context()); err != nil {
					t.Error(err)
				}
			}()
			if err := db.Topic().Create(t.Context(), "t", topicoptions.CreateWithConsumer(topictypes.Consumer{Name: "c"})); err != nil {
				t.Fatal(err)
			}
			w, err := db.Topic().StartWriter("t", topicoptions.WithWriterWaitServerAck(true))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = w.Close(t.Context()) }()
			r, err := db.Topic().StartReader("c", topicoptions.ReadTopic("t"))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = r.Close(t.Context()) }()
			for _, text := range []string{"one", strings.Repeat("two", 100_000)} { // one stream, several messages
				if err := w.Write(t.Context(), topicwriter.Message{Data: strings.NewReader(text)}); err != nil {
					t.Fatal(err)
				}
				m, err := r.ReadMessage(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if got, err := io.ReadAll(m); err != nil || string(got) != text {
					t.Errorf("read %d bytes, %v, want %d", len(got), err, len(text))
				}
			}
		})
	}
}

// A small request that decompresses beyond the size limit is rejected without allocating that size.
func TestCompressedBomb(t *testing.T) {
	testsize.Large(t)
	ts := start(t, Options{})
	bomb := &Ydb_Topic.DescribeTopicRequest{Path: strings.Repeat("x", maxRecvBytes+1)}
	for _, compressor := range []string{gzip.Name, "deflate"} {
		_, err := Ydb_Topic_V1.NewTopicServiceClient(ts.conn).DescribeTopic(t.Context(), bomb,
			grpc.UseCompressor(compressor), grpc.MaxCallSendMsgSize(2*maxRecvBytes))
		if status.Code(err) != codes.ResourceExhausted {
			t.Errorf("%s: got %v", compressor, err)
		}
		res, err := ts.client.DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: "t"}, grpc.UseCompressor(compressor))
		wantStatus(t, Ydb.StatusIds_SCHEME_ERROR)(res, err)
	}
}
