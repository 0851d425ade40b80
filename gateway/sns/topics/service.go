package topics

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/clock"
	"sqsgate/internal/ondemand"
	"sqsgate/partition"
)

const (
	// reviewInterval is how often the running deliveries are reconciled with the catalog. This restarts a consumer that has
	// stopped because its YDB topic or consumer was missing.
	reviewInterval = 30 * time.Second
	// reviewPause debounces the reconciliation of deliveries with the catalog.
	reviewPause = 20 * time.Millisecond
	// lookupTimeout bounds a catalog lookup that has to call the server.
	lookupTimeout = 10 * time.Second
)

// Options configures a Service. Clock and Registerer may be nil.
type Options struct {
	Catalog  *catalog.Catalog
	Consumer *consumer.Consumer
	Pool     *partition.Pool
	Clock    *clock.Clock
	// Homes tells which subscriptions this gateway owns.
	Homes *homes.Homes

	// Database, Region, Account, PublicURL and Encodings have the values of the gateway's options.
	Database, Region, Account, PublicURL string
	Encodings                            codec.Encodings
	// QueueName returns the name in a queue's ARN, or "" if the text is not a queue's ARN.
	QueueName func(arn string) string
	// Depth counts the backlog of a subscription, if possible by asking the gateway that delivers it.
	Depth func(context.Context, *catalog.Queue, consumer.Spec) (consumer.Depth, error)

	// Report fetches the statuses of a topic's subscriptions from the gateway that owns the topic.
	Report func(ctx context.Context, topic string) (*Report, error)
	// Progress fetches the progress of a subscription, given by its incarnation, from that gateway. It returns nil after an
	// error.
	Progress func(ctx context.Context, topic string, subscription uint64) *Progress
	// DeliveryBytes bounds the memory of all deliveries; 0 = fanout.DefaultBytes.
	DeliveryBytes int64
	// Access decides whether a queue's access policy lets an SNS topic deliver to it.
	Access Access
	// PolicyPending reports whether a declaration is about to change what Access decides for a queue.
	PolicyPending func(queue string) bool
	// NoDeliveries keeps the Service from loading the topics that have subscriptions.
	NoDeliveries bool

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Service holds the SNS topics and subscriptions. It is safe for concurrent use.
type Service struct {
	opts    Options
	entries catalog.SNS
	index   *index

	lifetime context.Context // ends when the catalog stops
	task     *ondemand.Task
	changes  chan struct{} // signals that an entry has changed
	due      dueTopics

	targets *semaphore.Weighted // see lockTargets
	denials *denialKeeper
	tidier  *tidier

	rechecks, urgentRechecks *rechecks // see queues
	converter                *converter
	budget                   *fanout.Budget

	mu      sync.Mutex
	fanOuts map[uint64]*fanout.Topic // by the incarnation of the topic
	open    map[uint64]*router       // the subscriptions whose own consumer is open here, by incarnation
}

// New returns a Service that delivers the subscriptions in a catalog that is not running yet. Its goroutine ends with
// Catalog.Run, and the deliveries end when the Consumer is closed.
func New(o Options) *Service {
	s := &Service{opts: o, entries: o.Catalog.SNS(), changes: make(chan struct{}, 1), targets: semaphore.NewWeighted(1)}
	s.index = newIndex(s.entries, s.deadLetterQueue)
	s.denials = &denialKeeper{s: s, started: time.Now()}
	s.tidier = newTidier(s)
	s.budget = fanout.NewBudget(cmp.Or(o.DeliveryBytes, fanout.DefaultBytes))
	s.rechecks = newRechecks(s.entries.HasQueue)
	s.urgentRechecks = newRechecks(s.entries.HasQueue)
	s.fanOuts = make(map[uint64]*fanout.Topic)
	s.task = ondemand.New(s.run)
	s.converter = newConverter(s)
	if o.Registerer != nil {
		o.Registerer.MustRegister(newMetrics(s))
	}
	s.lifetime = s.entries.Lifetime()
	return s
}

// QueueChanged is called by the goroutine that follows the catalog's log, for every change of a queue. That includes the queues
// that it reads at startup.
func (s *Service) QueueChanged(name string) {
	if !s.opts.NoDeliveries {
		s.tidier.queueChanged(name)
	}
}

// BeforeChange is catalog.Options.BeforeChange.
func (s *Service) BeforeChange(ctx context.Context, before, after *catalog.Queue) (finish func()) {
	return s.denials.beforeChange(ctx, before, after)
}

// Changed is catalog.Options.OnSNSChange. It is called by the goroutine that follows the catalog's log, for
// every change of an SNS topic or subscription.
func (s *Service) Changed(q catalog.Queue, deleted bool) {
	name, isTopic := NameOf(q.Name)
	if isTopic && q.FIFO && !deleted { // a new deduplication scope must apply to the next publication
		s.opts.Consumer.Configure(s.Spec(new(topicOf(q))))
		s.configureOwnConsumers(name)
	}
	if deleted {
		s.opts.Consumer.Forget(q.Topic, q.Consumer, q.Incarnation)
		if isTopic && !s.opts.Catalog.ServesTopic(q.Topic) {
			s.opts.Pool.Forget(q.Topic)
		}
	}

	s.due.note(q.Name, deleted)
	select {
	case s.changes <- struct{}{}:
	default:
	}
	s.task.Wake()
}
