package teststack

import (
	"context"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// DefaultConsumer is the YDB consumer of a queue whose name does not specify one.
const DefaultConsumer = "ydb-sqs-consumer"

// StateRoot is the YDB directory with the gateways' own topics.
const StateRoot = "/local/sqsgate"

// CatalogTopic is the topic of the catalog's records.
const CatalogTopic = "/local/sqsgate/catalog"

// JournalPath returns the path of the topic that stores a queue's in-flight state.
func (s *Stack) JournalPath(name string) string {
	s.T.Helper()
	q, err := s.Catalog.Get(s.T.Context(), name)
	testcheck.Must(s.T, err)
	return journal.FlatPath(StateRoot, strings.TrimPrefix(q.Topic, "/local"), q.Consumer, q.Incarnation)
}

// CreateYDBTopic creates a topic without autopartitioning, as another application would.
func (s *Stack) CreateYDBTopic(path string, partitions int64, consumers ...string) {
	s.T.Helper()
	req := &Ydb_Topic.CreateTopicRequest{Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}}
	for _, name := range consumers {
		req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: name})
	}
	resp, err := s.Conn.Topics().CreateTopic(s.T.Context(), req)
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

// AlterYDBTopic changes a topic, as another application would.
func (s *Stack) AlterYDBTopic(req *Ydb_Topic.AlterTopicRequest) {
	s.T.Helper()
	resp, err := s.Conn.Topics().AlterTopic(s.T.Context(), req)
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

// DropYDBTopic drops a topic, as another application would.
func (s *Stack) DropYDBTopic(path string) {
	s.T.Helper()
	resp, err := s.Conn.Topics().DropTopic(s.T.Context(), &Ydb_Topic.DropTopicRequest{Path: path})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

// DescribeYDBTopic returns the description of a topic, or nil if it does not exist.
func (s *Stack) DescribeYDBTopic(path string) *Ydb_Topic.DescribeTopicResult {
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

// AddChangefeed creates a changefeed with the default consumer, as the owner of its table would.
func (s *Stack) AddChangefeed(feed string) {
	s.T.Helper()
	testcheck.Must(s.T, s.Control.CreateChangefeed(feed, 1))
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: DefaultConsumer}}})
}

// LimitCodecs makes a topic reject the records of all other codecs.
func (s *Stack) LimitCodecs(topic string, codecs ...int32) {
	s.T.Helper()
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: codecs}})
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

// WantNoYDBTopic checks that a topic does not exist.
func (s *Stack) WantNoYDBTopic(path string) {
	s.T.Helper()
	if _, err := ydb.DescribeSettings(s.T.Context(), s.Conn.Topics(), path); !ydb.Missing(err) {
		s.T.Errorf("describing %s returns %v, want that it is missing", path, err)
	}
}

// WantConsumers checks the sorted names of a topic's consumers.
func (s *Stack) WantConsumers(topic string, want ...string) {
	s.T.Helper()
	var got []string
	for _, c := range s.DescribeYDBTopic(topic).GetConsumers() {
		got = append(got, c.GetName())
	}

	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.T.Errorf("%s has the consumers %q, want %q", topic, got, want)
	}
}

// ActivePartitions counts the partitions of a topic that accept writes.
func ActivePartitions(d *ydb.Description) (n int) {
	for i := range d.Partitions {
		if d.Partitions[i].Active {
			n++
		}
	}
	return n
}

// RunWithExistingTopic is like [Run], but another application has already created the topic q with the default consumer
// and the consumer shop. The topic retains messages for 14 days. It has "old", which is six days old, and "new".
func RunWithExistingTopic(t *testing.T, opts Options, test func(t *testing.T, s *Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock := new(testfault.Clock)
		clock.Set(-6 * 24 * time.Hour)
		opts.SharedServer = testserver.Start(t, topicd.Options{Clock: clock})

		application := &Stack{T: t, Conn: opts.SharedServer.Conn}
		application.CreateYDBTopic("/local/q", 1, DefaultConsumer, "shop")
		application.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: durationpb.New(14 * 24 * time.Hour)})
		application.WriteRecords("/local/q", 0, "earlier", TextRecord("old"))
		clock.Set(0)
		application.WriteRecords("/local/q", 0, "later", TextRecord("new"))

		opts.Log = new(testcheck.Log)
		test(t, New(t, opts))
	})
}
