package topicd

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/topicd/store"
)

type (
	sessionStream   = Ydb_Coordination_V1.CoordinationService_SessionServer
	sessionRequest  = Ydb_Coordination.SessionRequest
	sessionResponse = Ydb_Coordination.SessionResponse
)

// Session serves one stream of a coordination session (ydb/services/kesus/grpc_service.cpp). The rules of sessions
// and semaphores are in package coordination.
//
// The server pings at a third of the session timeout, between 10 ms and 5 s, and ends the stream with TIMEOUT if
// the pong has not arrived by the next ping. The session timeout starts when the stream ends.
//
// Errors: the gRPC status INVALID_ARGUMENT if the first request is not SessionStart; NOT_FOUND if there is no such
// node; UNAUTHORIZED in Options.Private; OVERLOADED if the disk is full or clients do not read their responses.
func (s *Server) Session(stream Ydb_Coordination_V1.CoordinationService_SessionServer) error {
	var transportErr error
	err := s.stream(stream.Context(), "Session", func(ctx context.Context) error {
		err := s.serveSession(ctx, stream)
		if status.Code(err) == codes.InvalidArgument {
			transportErr, err = err, nil
		}
		return err
	}, func(code Ydb.StatusIds_StatusCode, text string) error { return stream.Send(sessionFailure(code, text)) })
	return cmp.Or(transportErr, err)
}

func (s *Server) serveSession(ctx context.Context, stream sessionStream) error {
	first, err := stream.Recv()
	if err != nil {
		return nil // the client left before its first request
	}
	start := first.GetSessionStart()
	if start == nil {
		return status.Error(codes.InvalidArgument, "the first request must be SessionStart")
	}
	n, err := s.sessionNode(ctx, start.GetPath())
	if err != nil {
		return err
	}
	room := n.room
	if start.GetSessionId() != 0 {
		room = store.RoomNone // a full disk must not cost a client its session
	}
	ns := newNodeStream(n)
	defer ns.discard()
	if err := n.run(ctx, room, func(*store.Batch) {
		n.streams[ns.id] = ns
		n.state.Start(time.Now(), ns.id, start)
	}); err != nil {
		return err
	}
	s.metrics.sessions.WithLabelValues("coordination").Inc()
	defer s.metrics.sessions.WithLabelValues("coordination").Dec()
	// The bounds are applied to the milliseconds, which may be too many for a Duration.
	period := time.Duration(min(max(start.GetTimeoutMillis()/3, 10), 5000)) * time.Millisecond
	ns.ping()
	s.handlers.Go(func() { ns.supervise(ctx, period) })
	s.handlers.Go(func() { ns.receive(ctx, stream) })
	s.handlers.Go(func() { ns.submit(ctx) })
	return ns.send(stream)
}

// sessionNode finds the node of a session. Unlike other paths, this one is never relative to the database
// (ydb/core/kesus/proxy/proxy.cpp).
func (s *Server) sessionNode(ctx context.Context, path string) (*node, error) {
	path = strings.Trim(path, "/")
	if path == "" {
		return nil, badRequest("path is empty")
	}
	e, err := s.findNode(ctx, "/"+path)
	if code, text := statusOf(err); code == Ydb.StatusIds_SCHEME_ERROR {
		return nil, statusf(Ydb.StatusIds_NOT_FOUND, "%s", text)
	} else if err != nil {
		return nil, err
	}
	return e.node, nil
}

func sessionFailure(code Ydb.StatusIds_StatusCode, text string) *sessionResponse {
	return &sessionResponse{Response: &Ydb_Coordination.SessionResponse_Failure_{
		Failure: &Ydb_Coordination.SessionResponse_Failure{Status: code, Issues: issues(text)},
	}}
}
