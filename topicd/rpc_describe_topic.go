package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// DescribeTopic returns the settings of a topic and, when asked, statistics and
// location of its partitions. Unlike YDB, it also reports restores; see restoresAttribute.
//
// Errors: SCHEME_ERROR when there is no such topic.
func (s *Server) DescribeTopic(ctx context.Context, req *Ydb_Topic.DescribeTopicRequest) (*Ydb_Topic.DescribeTopicResponse, error) {
	var result *Ydb_Topic.DescribeTopicResult
	err := s.unary(ctx, "DescribeTopic", func(ctx context.Context) error {
		if result = s.describeRestores(req.GetPath()); result != nil {
			return nil
		}

		t, err := s.lookUp(ctx, "DescribeTopic", req.GetPath())
		if err != nil {
			return err
		}
		result = t.describe(req)
		s.announceRestores(result)
		return nil
	})
	return &Ydb_Topic.DescribeTopicResponse{Operation: operation(result, err)}, nil
}
