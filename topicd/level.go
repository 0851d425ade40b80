package topicd

import (
	"context"

	"sqsgate/topicd/store"
)

// RaiseLevel durably marks the data directory with the format level of the application that writes its
// messages. From then on, New rejects the directory if Options.MaxLevel is lower, and so does every
// release that knows no levels. A lower level changes nothing. It also works on a full disk.
func (s *Server) RaiseLevel(ctx context.Context, level uint32) error {
	return s.commit(ctx, store.RoomNone, func(b *store.Batch) error { return s.store.RaiseLevel(b, level) })
}
