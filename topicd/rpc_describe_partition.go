package topicd

import (
	"context"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
)

// DescribePartition returns the information of DescribeTopic for a single partition. Under a profile it reports no
// parents, children or key range, and the profiles of stable releases mark the partition as active.
// Source: ydb/services/persqueue_v1/actors/schema_actors.cpp, TDescribePartitionActor.
//
// Errors: SCHEME_ERROR when there is no such topic or partition. The profiles of stable releases also return it for a
// changefeed (ydb/services/lib/actors/pq_schema_actor.h, ProcessCdc).
func (s *Server) DescribePartition(ctx context.Context, req *Ydb_Topic.DescribePartitionRequest) (*Ydb_Topic.DescribePartitionResponse, error) {
	var result *Ydb_Topic.DescribePartitionResult
	err := s.unary(ctx, "DescribePartition", func(ctx context.Context) error {
		t, err := s.lookUp(ctx, "DescribePartition", req.GetPath())
		if err != nil {
			return err
		}
		cfg := t.config.Load()
		if cfg.Changefeed && s.rules.stableDescriptions {
			return schemeError("path '%s' is not compatible scheme object", t.entry.path)
		}

		id := req.GetPartitionId()
		if id < 0 || id >= int64(len(cfg.parts)) {
			return schemeError("no partition %d in topic", id)
		}
		result = t.describePartition(cfg, cfg.parts[id], req)
		return nil
	})
	return &Ydb_Topic.DescribePartitionResponse{Operation: operation(result, err)}, nil
}

const describePartitionMethod = "/Ydb.Topic.V1.TopicService/DescribePartition"

// topicService returns the Topic service with DescribePartition added. The generated code has its messages but
// not the method.
func topicService() *grpc.ServiceDesc {
	desc := Ydb_Topic_V1.TopicService_ServiceDesc
	desc.Methods = append(slices.Clone(desc.Methods), unaryMethod(describePartitionMethod, (*Server).DescribePartition))
	return &desc
}

// unaryMethod describes a method that is not served through generated code.
func unaryMethod[Request, Response any](name string, serve func(*Server, context.Context, *Request) (*Response, error)) grpc.MethodDesc {
	return grpc.MethodDesc{
		MethodName: leafOf(name),
		Handler: func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			req := new(Request)
			if err := decode(req); err != nil {
				return nil, err
			}
			call := func(ctx context.Context, req any) (any, error) {
				return serve(srv.(*Server), ctx, req.(*Request)) //nolint:errcheck // registered for it
			}
			if intercept == nil {
				return call(ctx, req)
			}
			return intercept(ctx, req, &grpc.UnaryServerInfo{Server: srv, FullMethod: name}, call)
		},
	}
}
