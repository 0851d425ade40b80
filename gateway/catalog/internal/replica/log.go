package replica

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"path"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog/internal/appender"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/clock"
	"sqsgate/internal/repeats"
)

const (
	// TopicName is the name of the log's topic in the state root.
	TopicName = "catalog"
	// ConsumerName is the log's consumer. Its committed offset points to the snapshot from which a gateway starts reading.
	ConsumerName = "catalog"
)

// Options configures a Log. Topics, Server, Names and Logger are required.
type Options struct {
	Topics Ydb_Topic_V1.TopicServiceClient
	Server *scheme.Client
	Names  Names
	// Assumed, if set, holds the settings with which the queues of a log without recorded settings were created.
	Assumed *Deployment
	// ReadOnly means that the log belongs to another deployment, or is only being checked. Its topic is not created.
	// Call Follow instead of Run, and append nothing.
	ReadOnly bool
	// SnapshotAfter is the minimum number of records between snapshots.
	SnapshotAfter int

	// Watch, if set, is called in log order for every entry that was created, changed or removed. It runs on the
	// goroutine that reads the log, so it must return quickly and must not append. It may call the View.
	Watch func(*Change)
	// PathsFreed, if set, is called in the same way after any gateway has removed a queue's topic and journal.
	PathsFreed func()
	// RequestsFailed, if set, reports whether a request has failed since the last call in a way that a full database
	// would explain. The Log then makes a test write; see Writable.
	RequestsFailed func() bool

	Clock      *clock.Clock // nil = the system clock
	Logger     *slog.Logger
	Registerer prometheus.Registerer // nil = no metrics are exported
}

// Log is one gateway's replica of the catalog log. It appends records, and applies those of all gateways to its View.
// It is safe for concurrent use.
type Log struct {
	*View

	opts     Options
	server   *scheme.Client
	topic    string // an absolute path
	producer string
	appender *appender.Appender[Outcome]
	logger   *slog.Logger
	metrics  *metrics

	logEnd   sharedEnd
	identity logIdentity
	trySnap  chan struct{}
	tailLine repeats.Line // used only by the tail goroutine
	logKept  atomic.Int64 // how long the server retains uncommitted records, in ns; 0 means forever

	// View.mu guards these fields.
	admission admission
	policy    snapshotPolicy
}

// New returns a Log. Its View is empty until Run has read the records.
func New(o Options) *Log {
	view := &View{
		names:     o.Names,
		caughtUp:  make(chan struct{}),
		behind:    make(chan struct{}, 1),
		state:     newState(o.Names),
		down:      errStarting,
		dropsRead: map[string]time.Time{},
	}
	if o.Assumed != nil {
		view.state.assumed = o.Names.With(*o.Assumed)
	}

	topic := path.Join(o.Names.State, TopicName)
	l := &Log{
		View:      view,
		opts:      o,
		server:    o.Server,
		topic:     topic,
		producer:  "catalog/" + strconv.FormatUint(rand.Uint64(), 36) + strconv.FormatUint(rand.Uint64(), 36),
		logger:    o.Logger,
		metrics:   newMetrics(o.Registerer),
		logEnd:    sharedEnd{turn: make(chan struct{}, 1)},
		identity:  logIdentity{server: o.Server, topic: topic, readOnly: o.ReadOnly, replaced: make(chan struct{})},
		trySnap:   make(chan struct{}, 1),
		admission: newAdmission(),
	}
	l.appender = appender.New[Outcome](appender.Options{Topics: o.Topics, Topic: topic, Producer: l.producer, Logger: o.Logger, Check: l.identity.check})
	return l
}

// Run reads and writes the log until ctx ends. It fails only with ydb.ErrDataLost, if the log has been dropped. Other
// failures are retried, and Ready reports them.
func (l *Log) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.identity.watch(ctx) })
	g.Go(func() error { l.Follow(ctx); return nil })
	g.Go(func() error { l.appender.Run(ctx); return nil })
	g.Go(func() error { l.snapshots(ctx); return nil })
	g.Go(func() error { l.probeWrites(ctx); return nil })
	g.Go(func() error { l.measureClock(ctx); return nil })
	return g.Wait()
}

// Topic returns the absolute path of the log's topic.
func (l *Log) Topic() string { return l.topic }

// IsReadOnly returns Options.ReadOnly.
func (l *Log) IsReadOnly() bool { return l.opts.ReadOnly }
