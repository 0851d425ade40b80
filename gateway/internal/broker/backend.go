package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/internal/format"
	"sqsgate/internal/tracing"
	"sqsgate/internal/ydb"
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

	watcher func(q catalog.Queue, deleted bool) // of the catalog's changes; set by New
}

// BackendOptions configures Connect. Conn is required.
type BackendOptions struct {
	Conn *ydb.Conn
	// Connect sets the clients, database, callbacks and references to each other in these options, and
	// gives the consumer the catalog's StateRoot.
	Catalog  catalog.Options
	Pool     partition.Options
	Consumer consumer.Options
	// Join, if set, makes this process one of the gateways of the database.
	Join func(*catalog.Catalog) (*homes.Homes, error)
}

// Connect creates a catalog, a pool and a consumer, and connects them to each other. log and reg serve
// those that have none of their own.
func Connect(o BackendOptions, log *slog.Logger, reg prometheus.Registerer) (b *Backend, err error) {
	b = new(Backend)
	c, p, s := o.Catalog, o.Pool, o.Consumer
	c.Topics, c.Scheme, c.Tables, c.Database = o.Conn.Topics(), o.Conn.Scheme(), o.Conn.Tables(), o.Conn.Database()
	c.CreateState, c.RemoveState, c.Deleting, c.PathsFreed = b.CreateJournal, b.DropJournal, b.BroadcastCatalog, o.Conn.ResumeCreates
	c.OnChange = func(q catalog.Queue, deleted bool) { b.watcher(q, deleted) }
	c.RequestsFailed = func() bool { return b.RequestFailed.Swap(false) }
	c.AwaitLevel = b.awaitLevel
	if c.Level == nil && c.Upgraded == nil { //nolint:staticcheck // callers may still set it
		c.Level = b.level
	}
	c.Logger, c.Registerer = cmp.Or(c.Logger, log), cmp.Or(c.Registerer, reg)
	if b.Catalog, err = catalog.New(c); err != nil {
		return nil, fmt.Errorf("catalog: %w", err)
	}
	if o.Join != nil {
		if b.Homes, err = o.Join(b.Catalog); err != nil {
			return nil, err
		}
	}
	if b.Homes != nil {
		s.Home = b.Homes
	}
	if b.Clustered() { // otherwise every change of a retention period is made by this gateway
		s.Retention = b.Catalog.Retentions()
	}
	p.Topics, p.Logger, p.Registerer = c.Topics, cmp.Or(p.Logger, log), cmp.Or(p.Registerer, reg)
	if b.Pool, err = partition.New(p); err != nil {
		return nil, fmt.Errorf("writers: %w", err)
	}
	s.Level = b.Catalog.Level
	s.Topics, s.Scheme, s.Database, s.StateRoot = c.Topics, c.Scheme, c.Database, cmp.Or(c.StateRoot, api.DefaultStateRoot)
	names := Names{Database: c.Database, QueueRoot: strings.Trim(c.QueueRoot, "/"), DefaultConsumer: cmp.Or(c.Consumer, api.DefaultConsumer)}
	s.Writers, s.Resolve, s.Logger, s.Registerer = b.Pool, b.resolver(names), cmp.Or(s.Logger, log), cmp.Or(s.Registerer, reg)
	if b.Consumer, err = consumer.New(s); err != nil {
		return nil, errors.Join(fmt.Errorf("shared consumers: %w", err), b.Pool.Close(context.Background()))
	}
	return b, nil
}

// level returns the format level of the deployment. The only gateway of a database waits for no others.
func (b *Backend) level() format.Level {
	if b.Homes == nil {
		return format.Latest
	}
	return min(b.Catalog.RecordedLevel(), format.Latest)
}

// awaitLevel implements catalog.Options.AwaitLevel. The only gateway of a database records its level
// too, because its store may later be served to other gateways.
func (b *Backend) awaitLevel(ctx context.Context, above format.Level) (format.Level, bool) {
	if b.Homes == nil {
		level := b.Catalog.Level()
		return level, level > above
	}
	return b.Homes.AwaitLevel(ctx, above)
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
		wait := tracing.Timer{Request: tracing.FromContext(ctx), Start: time.Now()}
		b.Homes.Tell(ctx, encoded(&forward.Operation{Kind: uint8(opCatalog), View: b.Catalog.Position()}), broadcastTimeout)
		wait.End("peer", "catalog", nil)
	}
}

// Clustered reports whether this gateway has a peer port.
func (b *Backend) Clustered() bool { return b.Homes != nil && !b.Homes.Standalone() }
