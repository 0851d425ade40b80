package broker

import (
	"context"
	"sync/atomic"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/internal/tracing"
	"sqsgate/partition"
)

// Backend holds the components that a Broker works on.
type Backend struct {
	Catalog  *catalog.Catalog
	Pool     *partition.Pool
	Consumer *consumer.Consumer
	Homes    *homes.Homes // nil with the embedded server
	// RequestFailed is set by a request that a full database could have failed. The catalog clears it.
	RequestFailed atomic.Bool
}

// CreateJournal creates the journal of a new queue.
func (b *Backend) CreateJournal(ctx context.Context, q catalog.Queue) error {
	return b.Consumer.CreateJournal(ctx, identity(&q))
}

// DropJournal removes the journal of a deleted or vanished queue.
func (b *Backend) DropJournal(ctx context.Context, q catalog.Queue) error {
	return b.Consumer.Drop(ctx, identity(&q))
}

// broadcastTimeout bounds how long a catalog change waits for the other gateways to read it.
const broadcastTimeout = 200 * time.Millisecond

// BroadcastCatalog asks the other gateways to read the catalog up to this gateway's position.
func (b *Backend) BroadcastCatalog(ctx context.Context) {
	if b.Homes != nil {
		wait := tracing.FromContext(ctx).StartWait()
		b.Homes.Tell(ctx, encoded(&forward.Operation{Kind: uint8(opCatalog), View: b.Catalog.Position()}), broadcastTimeout)
		wait.End("peer", "catalog", nil)
	}
}

// Clustered reports whether this gateway has a peer port.
func (b *Backend) Clustered() bool { return b.Homes != nil && !b.Homes.Standalone() }
