package topicd

import (
	"context"

	"google.golang.org/grpc/metadata"

	"sqsgate/topicd/store"
)

// reserveHeader is the gRPC header with which a gateway opens a write session for dead letters after the server has
// reported a full disk. Their queue can free no space until they are stored. YDB has no such header.
const reserveHeader = "x-sqsgate-reserve"

// loanFor returns the part of the reserve that a write session may use. A server without Options.State keeps no reserve
// for a gateway.
func (s *Server) loanFor(ctx context.Context) store.Loan {
	values := metadata.ValueFromIncomingContext(ctx, reserveHeader)
	if s.opts.State == "" || len(values) == 0 {
		return store.LoanNone
	}

	switch values[0] {
	case "shared":
		return store.LoanShared
	case "urgent":
		return store.LoanUrgent
	}
	return store.LoanNone
}

// room returns the free disk space that the session and its writes need.
func (s *writeSession) room() store.Room {
	if s.loan != store.LoanNone {
		return store.RoomReserve
	}
	return s.topic.room()
}

// Loan implements store.Borrower.
func (o *writeOp) Loan() store.Loan { return o.s.loan }
