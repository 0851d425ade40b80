package broker

import (
	"context"
	"time"

	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/tracing"
)

// broadcastTimeout bounds how long a request that has changed the catalog, such as CreateQueue, waits
// for the other gateways to read the change.
const broadcastTimeout = 200 * time.Millisecond

// BroadcastCatalog asks the other gateways to catch up with the catalog changes that this gateway has seen.
func (b *Broker) BroadcastCatalog(ctx context.Context) {
	if b.Homes.Coordinated() {
		wait := tracing.Timer{Request: tracing.FromContext(ctx), Start: time.Now()}
		b.Homes.Broadcast(ctx, encoded(&forward.Operation{Kind: uint8(opCatalog), View: b.Catalog.Position()}), broadcastTimeout)
		wait.End("peer", "catalog", nil)
	}
}

// Clustered reports whether this gateway has a peer port, and so can share the queues with other gateways.
func (b *Broker) Clustered() bool { return !b.Homes.Standalone() }
