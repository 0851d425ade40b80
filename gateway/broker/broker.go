package broker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/topics"
	"sqsgate/gateway/traffic"
	"sqsgate/internal/clock"
	"sqsgate/internal/tracing"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// Options configures a Broker. Package gateway documents the fields, and supplies their defaults.
type Options struct {
	Conn     *ydb.Conn
	Catalog  catalog.Options
	Pool     partition.Options
	Consumer consumer.Options
	Join     func(admitted <-chan struct{}) (*homes.Homes, error)

	Region, Account string
	PublicURL       string
	Encodings       codec.Encodings
	DecodeBodies    bool
	DeliveryBytes   int64
	NoDeliveries    bool
	// DeliveryAccess applies queue policies to SNS deliveries.
	DeliveryAccess topics.Access
	// PolicyPending is topics.Options.PolicyPending.
	PolicyPending func(queue string) bool
	// Declared names the queues of the configuration file.
	Declared []string

	RequestTimeout, PurgeCooldown, DeleteCooldown time.Duration

	Tracer     *tracing.Tracer
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Now        func() time.Time
}

// Broker runs queue operations. It is safe for concurrent use.
type Broker struct {
	Names
	Catalog  *catalog.Catalog
	Pool     *partition.Pool
	Consumer *consumer.Consumer
	Homes    *homes.Homes // assigns queues to gateways
	Clock    *clock.Clock // shared by the catalog and the consumer
	Topics   *topics.Service
	Outages  *Outages
	// Traffic counts the requests of this gateway's own clients.
	Traffic *traffic.Table

	// ReadQuota means that the topic server may limit reads, as in consumer.Options.
	ReadQuota bool
	// CopiesToAllQueues makes every queue of a topic deliver a replayed message, not just the queue that held the original.
	CopiesToAllQueues bool
	// RequestFailed is set when a request is throttled or ends in ServiceUnavailable, which may mean that the database is
	// full. The catalog clears the flag, and tests whether it can still write.
	RequestFailed atomic.Bool

	opts            Options
	queues          queueCache
	purged, deleted *cooldown
	recent          recentWrites[string] // by Queue.topicKey
	published       recentWrites[snsTopic]
	throttled       ownerThrottling
	subscribing     firstSubscribes
	listings        listings
	peekDecodes     decodeSlots
	stamps          stamper
	admissions      admissions
	bodies          *bodyDecoder
	returned        prometheus.Counter
	waits           context.Context // canceled by EndWaits
	endWaits        context.CancelFunc

	additions additions
}

// New creates a Broker and its components. The caller runs Broker.Catalog, and closes the Broker.
func New(o Options) (*Broker, error) {
	b := &Broker{
		Names: Names{
			Database:        o.Conn.Database(),
			QueueRoot:       strings.Trim(o.Catalog.QueueRoot, "/"),
			DefaultConsumer: cmp.Or(o.Catalog.Consumer, api.DefaultConsumer),
			Region:          o.Region,
			Account:         o.Account,
		},
		Clock:             cmp.Or(o.Consumer.Clock, &clock.Clock{Remote: o.Consumer.CheckClock}),
		ReadQuota:         o.Consumer.ReadQuota,
		CopiesToAllQueues: o.Consumer.CopiesToAllQueues,

		opts:        o,
		peekDecodes: make(decodeSlots, concurrentPeekDecodes),
		queues:      queueCache{parsed: map[string]*Queue{}},
		purged:      newCooldown(o.PurgeCooldown, o.Now),
		deleted:     newCooldown(o.DeleteCooldown, o.Now),
	}
	if err := b.createComponents(); err != nil {
		return nil, err
	}

	b.Outages = &Outages{log: o.Logger, catalog: b.Catalog, queues: map[string]*outage{}}
	b.Traffic = traffic.NewTable(b.inCatalog)
	b.bodies = newBodyDecoder(o.Encodings, o.Registerer)
	b.stamps.sender = randomID()
	b.waits, b.endWaits = context.WithCancel(context.Background())

	f := promauto.With(o.Registerer) // a nil Registerer leaves the metrics unregistered
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_gateway_queues_unserved", Help: "Queues whose latest requests ended in ServiceUnavailable; /queuez lists the causes. Alert above 0.",
	}, func() float64 { return float64(len(b.Outages.List(o.Now()))) })
	b.returned = f.NewCounter(prometheus.CounterOpts{
		Name: "sqsgate_gateway_returned_messages_total",
		Help: "Received messages that were made visible again because the response could not be delivered, as when the client has disconnected, or because a receive was shortened to fit its decompressed bodies.",
	})
	return b, nil
}

// Close closes the pool and then the consumer, which flushes the writes in flight and the journals. Stop the catalog
// afterwards.
func (b *Broker) Close(ctx context.Context) error {
	return errors.Join(b.Pool.Close(ctx), b.Consumer.Close(ctx))
}

// EndWaits ends the long polls forwarded to other gateways, and makes later ones return immediately.
func (b *Broker) EndWaits() { b.endWaits() }
