package topicd

import (
	"context"
	"strconv"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// sessionLimitHeader tells a gateway Options.Sessions, so that it can keep sessions free for sends.
const sessionLimitHeader = "x-topicd-session-limit"

// DescribePath returns the kind of the entry at a path. Unlike YDB, it adds sessionLimitHeader.
//
// Errors: SCHEME_ERROR when the path is missing.
func (s *Server) DescribePath(ctx context.Context, req *Ydb_Scheme.DescribePathRequest) (*Ydb_Scheme.DescribePathResponse, error) {
	var result *Ydb_Scheme.DescribePathResult
	err := s.unary(ctx, "DescribePath", func(ctx context.Context) error {
		self, err := s.schemeEntry(ctx, req.GetPath())
		if err == nil && fromNetwork(ctx) {
			_ = grpc.SetHeader(ctx, metadata.Pairs(sessionLimitHeader, strconv.Itoa(s.opts.Sessions))) // The response does not depend on it.
		}
		result = &Ydb_Scheme.DescribePathResult{Self: self}
		return err
	})
	return &Ydb_Scheme.DescribePathResponse{Operation: operation(result, err)}, nil
}
