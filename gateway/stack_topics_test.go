package gateway_test

import (
	"context"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const defaultConsumer = "ydb-sqs-consumer"

func (s *stack) makeTopic(path string, partitions int64, consumers ...string) {
	s.t.Helper()
	req := &Ydb_Topic.CreateTopicRequest{Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}}
	for _, name := range consumers {
		req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: name})
	}
	resp, err := s.conn.Topics().CreateTopic(s.t.Context(), req)
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *stack) dropTopic(path string) {
	s.t.Helper()
	resp, err := s.conn.Topics().DropTopic(s.t.Context(), &Ydb_Topic.DropTopicRequest{Path: path})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *stack) alter(req *Ydb_Topic.AlterTopicRequest) {
	s.t.Helper()
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), req)
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

// describe returns nil if the topic does not exist.
func (s *stack) describe(path string) *Ydb_Topic.DescribeTopicResult {
	s.t.Helper()
	var result Ydb_Topic.DescribeTopicResult
	resp, err := s.conn.Topics().DescribeTopic(context.WithoutCancel(s.t.Context()), &Ydb_Topic.DescribeTopicRequest{Path: path})
	err = ydb.Operation(resp.GetOperation(), err, &result)
	if ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR) {
		return nil
	}
	testcheck.Must(s.t, err)
	return &result
}

// showShared makes the server report the default consumer of a topic as a shared consumer.
func (s *stack) showShared(topic string) {
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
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
			if c.GetName() == defaultConsumer {
				kind = 10
			}
			c.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, kind, protowire.BytesType), nil))
		}
		packed, err := anypb.New(&result)
		testcheck.Must(s.t, err)
		return topicd.Fault{Answer: &Ydb_Topic.DescribeTopicResponse{
			Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: packed},
		}}
	})
}

// journalOf is the path of a queue's journal.
func (s *stack) journalOf(name string) string {
	s.t.Helper()
	q, err := s.catalog.Get(s.t.Context(), name)
	testcheck.Must(s.t, err)
	return journal.FlatPath("/local/sqsgate", strings.TrimPrefix(q.Topic, "/local"), q.Consumer, q.Incarnation)
}

// limitCodecs restricts the topic of a queue to these codecs.
func (s *stack) limitCodecs(topic string, codecs ...int32) {
	s.t.Helper()
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: topic, SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: codecs},
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}
