package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// UpdateOffsetsInTransaction always returns UNSUPPORTED, because the server has no query service.
func (s *Server) UpdateOffsetsInTransaction(
	ctx context.Context, _ *Ydb_Topic.UpdateOffsetsInTransactionRequest,
) (*Ydb_Topic.UpdateOffsetsInTransactionResponse, error) {
	err := s.unary(ctx, "UpdateOffsetsInTransaction", func(context.Context) error {
		return statusf(Ydb.StatusIds_UNSUPPORTED, "transactions are not supported")
	})
	return &Ydb_Topic.UpdateOffsetsInTransactionResponse{Operation: operation(nil, err)}, nil
}
