package topicd

import (
	"cmp"
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
)

// WhoAmI returns the configured user, the only one that the interceptor admits. If no user is configured, all
// callers are anonymous.
func (s *Server) WhoAmI(ctx context.Context, _ *Ydb_Discovery.WhoAmIRequest) (*Ydb_Discovery.WhoAmIResponse, error) {
	err := s.unary(ctx, "WhoAmI", func(context.Context) error { return nil })
	user := cmp.Or(s.opts.User, "anonymous")
	return &Ydb_Discovery.WhoAmIResponse{Operation: operation(&Ydb_Discovery.WhoAmIResult{User: user}, err)}, nil
}
