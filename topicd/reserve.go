package topicd

import (
	"context"

	"google.golang.org/grpc/metadata"

	"sqsgate/topicd/store"
)

// reserveHeader is the gRPC header with which a gateway opens a write session for dead letters after the server has
// reported a full disk. Their queue can free no space until they are stored. YDB has no such header.
const reserveHeader = "x-sqsgate-reserve"

// grantsReserve reports whether a write session may use a part of the reserve. A server without Options.State keeps no
// reserve for a gateway.
func (s *Server) grantsReserve(ctx context.Context) bool {
	return s.opts.State != "" && len(metadata.ValueFromIncomingContext(ctx, reserveHeader)) > 0
}

// room returns the free disk space that the session and its writes need.
func (s *writeSession) room() store.Room {
	if s.borrows {
		return store.RoomReserve
	}
	return s.topic.room()
}

// Borrows implements store.Borrower.
func (o *writeOp) Borrows() bool { return o.s.borrows }
