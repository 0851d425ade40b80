package topicd

import (
	"context"
	"crypto/rand"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"
)

// The driver of ydb-sdk for Node.js fills a pool of table sessions even if the program uses only topics, and a
// failure ends its process. Nothing runs in a session here, so the server keeps no state and accepts any ID.

// createTableSession returns a new session ID.
func (s *Server) createTableSession(ctx context.Context, _ *Ydb_Table.CreateSessionRequest) (*Ydb_Table.CreateSessionResponse, error) {
	err := s.unary(ctx, "CreateSession", func(context.Context) error { return nil })
	result := &Ydb_Table.CreateSessionResult{SessionId: "ydb://session/3?id=" + rand.Text()}
	return &Ydb_Table.CreateSessionResponse{Operation: operation(result, err)}, nil
}

// keepTableSession reports that a session is ready.
func (s *Server) keepTableSession(ctx context.Context, _ *Ydb_Table.KeepAliveRequest) (*Ydb_Table.KeepAliveResponse, error) {
	err := s.unary(ctx, "KeepAlive", func(context.Context) error { return nil })
	result := &Ydb_Table.KeepAliveResult{SessionStatus: Ydb_Table.KeepAliveResult_SESSION_STATUS_READY}
	return &Ydb_Table.KeepAliveResponse{Operation: operation(result, err)}, nil
}

// deleteTableSession confirms the end of a session.
func (s *Server) deleteTableSession(ctx context.Context, _ *Ydb_Table.DeleteSessionRequest) (*Ydb_Table.DeleteSessionResponse, error) {
	err := s.unary(ctx, "DeleteSession", func(context.Context) error { return nil })
	return &Ydb_Table.DeleteSessionResponse{Operation: operation(nil, err)}, nil
}
