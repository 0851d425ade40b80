package topicd

import (
	"context"
	"encoding/binary"
	"encoding/hex"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsgate/topicd/store"
)

// This extension of YDB's protocol keeps a client that remembers lost data away from a restored or emptied store.
// internal/ydb/CONTRACT.md describes it. Only a client that sends the header is affected.
const (
	positionHeader = "x-sqsgate-position"
	positionField  = protowire.MaxValidNumber
	positionBytes  = 16
)

// errPositionLost is retryable, so that the client's callers take it for an outage. The client recognizes its text.
var errPositionLost = status.Error(codes.Unavailable, "the topic server was restored or emptied")

// checkPositions rejects a call if the store lacks a position in its header. It reports whether the call has that header.
func (s *Server) checkPositions(ctx context.Context) (hasHeader bool, err error) {
	values := metadata.ValueFromIncomingContext(ctx, positionHeader)
	for _, value := range values {
		b, err := hex.DecodeString(value)
		if err != nil || len(b) != positionBytes {
			return true, status.Errorf(codes.InvalidArgument, "the header %s must have %d hexadecimal digits", positionHeader, 2*positionBytes)
		}
		if !s.store.Contains(store.Position{Run: binary.BigEndian.Uint64(b), Batch: binary.BigEndian.Uint64(b[8:])}) {
			return true, errPositionLost
		}
	}
	return len(values) > 0, nil
}

// positionUnary is a grpc.UnaryServerInterceptor.
func (s *Server) positionUnary(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	hasHeader, err := s.checkPositions(ctx)
	if err != nil {
		return nil, err
	}
	response, err := next(ctx, req)
	if err != nil || !hasHeader {
		return response, err
	}
	return positioned{response, s.store.Position()}, nil
}

// positionStream is a grpc.StreamServerInterceptor.
func (s *Server) positionStream(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	hasHeader, err := s.checkPositions(stream.Context())
	if err != nil {
		return err
	}
	if hasHeader {
		stream = positionedStream{stream, s.store}
	}
	return next(srv, stream)
}

// positionedStream adds the store's position to each response.
type positionedStream struct {
	grpc.ServerStream
	store *store.Store
}

// SendMsg is part of grpc.ServerStream.
func (s positionedStream) SendMsg(m any) error {
	return s.ServerStream.SendMsg(positioned{m, s.store.Position()})
}

// positioned is a response, and a position that covers everything that the response reports.
type positioned struct {
	response any
	position store.Position
}

// Marshal is part of encoding.CodecV2. It appends the position as one more field, so the response is not modified.
func (c sizedCodec) Marshal(m any) (mem.BufferSlice, error) {
	p, ok := m.(positioned)
	if !ok {
		return c.CodecV2.Marshal(m)
	}
	data, err := c.CodecV2.Marshal(p.response)
	if err != nil {
		return nil, err
	}
	field := protowire.AppendTag(make([]byte, 0, 2*positionBytes), positionField, protowire.BytesType)
	field = protowire.AppendVarint(field, positionBytes)
	field = binary.BigEndian.AppendUint64(field, p.position.Run)
	field = binary.BigEndian.AppendUint64(field, p.position.Batch)
	return append(data, mem.SliceBuffer(field)), nil
}
