package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// DescribeConsumer returns the settings of a consumer and, with statistics, its
// offsets and the reader of each partition. Under a profile it reports no parents or children, and the profiles of
// stable releases mark every partition as active. Source: ydb/services/persqueue_v1/actors/schema_actors.cpp,
// TDescribeConsumerActor, and schema/topic/describe_consumer.cpp in the same directory.
//
// Errors: SCHEME_ERROR when there is no such topic or consumer.
func (s *Server) DescribeConsumer(ctx context.Context, req *Ydb_Topic.DescribeConsumerRequest) (*Ydb_Topic.DescribeConsumerResponse, error) {
	var result *Ydb_Topic.DescribeConsumerResult
	err := s.unary(ctx, "DescribeConsumer", func(ctx context.Context) error {
		t, err := s.lookUp(ctx, "DescribeConsumer", req.GetPath())
		if err != nil {
			return err
		}
		c := t.config.Load().consumer(req.GetConsumer())
		if c == nil {
			return schemeError("no consumer '%s' in topic", req.GetConsumer())
		}
		result = t.describeConsumer(c, req)
		return nil
	})
	return &Ydb_Topic.DescribeConsumerResponse{Operation: operation(result, err)}, nil
}
