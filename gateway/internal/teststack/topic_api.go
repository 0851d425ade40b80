package teststack

import (
	"context"
	"fmt"
	"io"
	"net"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/balancers"
	"github.com/ydb-platform/ydb-go-sdk/v3/config"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/codec"
	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testpipe"
	"sqsgate/internal/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	MinPartitions = "YdbMinActivePartitions"
	MaxPartitions = "YdbMaxActivePartitions"
)

// CreateFixedTopic creates a topic without autopartitioning, as another application would.
func (s *Stack) CreateFixedTopic(path string, partitions int64) {
	s.T.Helper()
	resp, err := s.Conn.Topics().CreateTopic(s.T.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions},
		PartitionWriteSpeedBytesPerSecond: 1 << 20,
	})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

const ARNPrefix = "arn:aws:sqs:us-east-1:000000000000:"

// AddChangefeed creates a changefeed with the queue's consumer, as the owner of the table would.
func (s *Stack) AddChangefeed(feed string) {
	s.T.Helper()
	testcheck.Must(s.T, s.Control.CreateChangefeed(feed, 1))
	resp, err := s.Conn.Topics().AlterTopic(s.T.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ydb-sqs-consumer"}},
	})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

func RedriveTo(name string) object {
	return object{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, ARNPrefix+name)}
}

func CountActive(d *ydb.Description) (n int) {
	for i := range d.Partitions {
		if d.Partitions[i].Active {
			n++
		}
	}
	return n
}

// TextRecord returns the record of a Topic API writer. metadata has pairs of a key and a value.
func TextRecord(body string, metadata ...string) codec.Record {
	r := codec.Record{Codec: codec.Raw, Data: []byte(body)}
	for pair := range slices.Chunk(metadata, 2) {
		r.Metadata = append(r.Metadata, codec.Item{Key: pair[0], Value: []byte(pair[1])})
	}
	return r
}

// Write stores records as a Topic API writer with or without a producer id.
func (s *Stack) Write(path string, partition int64, producer string, records ...codec.Record) {
	s.T.Helper()
	testserver.Write(s.T, s.Conn, path, partition, producer, records...)
}

// Read is what a Topic API reader gets of a partition.
func (s *Stack) Read(path string, partition int64) []ydb.Message {
	s.T.Helper()
	r, err := ydb.OpenReader(s.T.Context(), s.Conn.Topics(), ydb.ReadRequest{Path: path, Partition: partition, Credit: 1 << 20})
	testcheck.Must(s.T, err)
	defer r.Close()
	_, end := r.Bounds()
	var all []ydb.Message
	for int64(len(all)) < end {
		messages, cost, err := r.Read()
		testcheck.Must(s.T, err)
		all = append(all, messages...)
		r.Grant(cost)
	}
	return all
}

func AddConsumers(o *catalog.Options) { o.AutoCreateConsumer = true }

func (s *Stack) WantConsumers(topic string, want ...string) {
	s.T.Helper()
	var got []string
	for _, c := range s.Describe(topic).GetConsumers() {
		got = append(got, c.GetName())
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.T.Errorf("%s has the consumers %q, want %q", topic, got, want)
	}
}

// PathsBelow returns every path below a directory.
func (s *Stack) PathsBelow(dir string) (paths []string) {
	s.T.Helper()
	var listing Ydb_Scheme.ListDirectoryResult
	resp, err := s.Conn.Scheme().ListDirectory(s.T.Context(), &Ydb_Scheme.ListDirectoryRequest{Path: dir})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, &listing))
	for _, child := range listing.GetChildren() {
		p := path.Join(dir, child.GetName())
		paths = append(paths, p)
		if child.GetType() == Ydb_Scheme.Entry_DIRECTORY {
			paths = append(paths, s.PathsBelow(p)...)
		}
	}
	return paths
}

// WantError checks the status of a response and a phrase of its body.
func (s *Stack) WantError(action string, params object, status int, phrase string) {
	s.T.Helper()
	got, err := s.Send(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status != status || !strings.Contains(string(got.Body), phrase) {
		s.T.Errorf("%s: %d %s, want %d with %q", action, got.Status, got.Body, status, phrase)
	}
}

// OpenSDK connects YDB's SDK to the server in memory, so that it runs in virtual time. The caller closes it with closeSDK.
func OpenSDK(t *testing.T, server *testserver.Server) *sdk.Driver {
	t.Helper()
	pipe := testpipe.Listen()
	server.ListenOn(pipe)

	dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return pipe.Dial(ctx) })
	db, err := sdk.Open(t.Context(), "grpc://127.0.0.1:0/local", sdk.With(config.WithGrpcOptions(dialer)), sdk.WithBalancer(balancers.SingleConn()))
	testcheck.Must(t, err)
	return db
}

// CloseSDK closes a driver, a reader or a writer.
func CloseSDK(t *testing.T, client interface{ Close(context.Context) error }) {
	t.Helper()
	testcheck.Must(t, client.Close(t.Context()))
}

func AddConsumerWithSDK(t *testing.T, db *sdk.Driver, topic string, consumer topictypes.Consumer) {
	t.Helper()
	testcheck.Must(t, db.Topic().Alter(t.Context(), topic, topicoptions.AlterWithAddConsumers(consumer)))
}

func WriteWithSDK(t *testing.T, db *sdk.Driver, topic string, codec topictypes.Codec, bodies ...string) {
	t.Helper()
	w, err := db.Topic().StartWriter(topic, topicoptions.WithWriterWaitServerAck(true), topicoptions.WithWriterCodec(codec))
	testcheck.Must(t, err)
	defer CloseSDK(t, w)

	for _, body := range bodies {
		testcheck.Must(t, w.Write(t.Context(), topicwriter.Message{Data: strings.NewReader(body)}))
	}
}

// ReadAndCommit reads for ten seconds, and returns the sorted bodies. The server must acknowledge each commit.
func ReadAndCommit(t *testing.T, db *sdk.Driver, topic, consumer string) (bodies []string) {
	t.Helper()
	r, err := db.Topic().StartReader(consumer, topicoptions.ReadTopic(topic),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync), topicoptions.WithReaderCommitTimeLagTrigger(0))
	testcheck.Must(t, err)
	defer CloseSDK(t, r)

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

const DefaultConsumer = "ydb-sqs-consumer"

func (s *Stack) MakeTopic(path string, partitions int64, consumers ...string) {
	s.T.Helper()
	req := &Ydb_Topic.CreateTopicRequest{Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}}
	for _, name := range consumers {
		req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: name})
	}
	resp, err := s.Conn.Topics().CreateTopic(s.T.Context(), req)
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *Stack) DropTopic(path string) {
	s.T.Helper()
	resp, err := s.Conn.Topics().DropTopic(s.T.Context(), &Ydb_Topic.DropTopicRequest{Path: path})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *Stack) Alter(req *Ydb_Topic.AlterTopicRequest) {
	s.T.Helper()
	resp, err := s.Conn.Topics().AlterTopic(s.T.Context(), req)
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

// Describe returns nil if the topic does not exist.
func (s *Stack) Describe(path string) *Ydb_Topic.DescribeTopicResult {
	s.T.Helper()
	var result Ydb_Topic.DescribeTopicResult
	resp, err := s.Conn.Topics().DescribeTopic(context.WithoutCancel(s.T.Context()), &Ydb_Topic.DescribeTopicRequest{Path: path})
	err = ydb.Operation(resp.GetOperation(), err, &result)
	if ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR) {
		return nil
	}
	testcheck.Must(s.T, err)
	return &result
}

// ShowShared makes the server report the default consumer of a topic as a shared consumer.
func (s *Stack) ShowShared(topic string) {
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		resp, ok := p.Message.(*Ydb_Topic.DescribeTopicResponse)
		if !ok || p.Direction != topicd.FromServer {
			return topicd.Fault{}
		}
		var result Ydb_Topic.DescribeTopicResult
		if resp.GetOperation().GetResult().UnmarshalTo(&result) != nil || result.GetSelf().GetName() != topic {
			return topicd.Fault{}
		}
		for _, c := range result.GetConsumers() {
			kind := protowire.Number(9) // streaming
			if c.GetName() == DefaultConsumer {
				kind = 10
			}
			c.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, kind, protowire.BytesType), nil))
		}
		packed, err := anypb.New(&result)
		testcheck.Must(s.T, err)
		return topicd.Fault{Answer: &Ydb_Topic.DescribeTopicResponse{
			Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: packed},
		}}
	})
}

// JournalOf is the path of a queue's journal.
func (s *Stack) JournalOf(name string) string {
	s.T.Helper()
	q, err := s.Catalog.Get(s.T.Context(), name)
	testcheck.Must(s.T, err)
	return journal.FlatPath("/local/sqsgate", strings.TrimPrefix(q.Topic, "/local"), q.Consumer, q.Incarnation)
}

// LimitCodecs restricts the topic of a queue to these codecs.
func (s *Stack) LimitCodecs(topic string, codecs ...int32) {
	s.T.Helper()
	resp, err := s.Conn.Topics().AlterTopic(s.T.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: topic, SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: codecs},
	})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *Stack) WantNoTopic(path string) {
	s.T.Helper()
	if _, err := ydb.DescribeSettings(s.T.Context(), s.Conn.Topics(), path); !ydb.Missing(err) {
		s.T.Errorf("describing %s returns %v, want that it is missing", path, err)
	}
}
