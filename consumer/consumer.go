package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/internal/topology"
	"sqsgate/consumer/journal"
	"sqsgate/internal/format"
	"sqsgate/internal/shard"
	"sqsgate/partition"
)

// Options of a Consumer.
type Options struct {
	Topics Ydb_Topic_V1.TopicServiceClient
	Scheme Ydb_Scheme_V1.SchemeServiceClient
	// Database is the absolute path of the database, "/local".
	Database string
	// StateRoot is the directory of the journals below the database, "sqsgate".
	StateRoot string
	// Address is this gateway's internal address. It is part of the reader name of its commit sessions.
	Address string
	// Writers writes the messages that move to other queues. If it is nil, no message is moved,
	// regardless of redrive policies, and MoveOut must not be called.
	Writers *partition.Pool
	// Resolve returns the queue for a target of MoveOut, or false if it does not exist. For
	// TargetSources, sourceARN is the queue that the message came from.
	Resolve func(target uint64, sourceARN string) (Destination, bool)
	// BodyCacheBytes bounds the bodies kept in memory, over all queues; default 128 MiB.
	BodyCacheBytes int64
	// MaxAnswerBytes bounds the total encoded size of the messages in one receive response;
	// default 16 MiB.
	MaxAnswerBytes int64
	// MaxReceivedBytes bounds the memory that received messages hold until they are encoded, over
	// all queues; default 128 MiB.
	MaxReceivedBytes int64
	// SkipOversized deletes messages that exceed MaxAnswerBytes on their own. Otherwise they
	// move to the dead-letter queue, if there is one.
	SkipOversized bool
	// MaxDelayed bounds the messages that are set aside, over all queues, at 24 bytes and more each; default
	// 5,000,000. They are delayed, wait in a FIFO group, have a noisy tenant or wait for a read of their bodies.
	MaxDelayed int64
	// DeduplicationBytes bounds the memory for the deduplication IDs of all FIFO queues, at 64 bytes
	// each; default 2 GiB. Sends are throttled to the rate that it sustains.
	DeduplicationBytes int64
	// IdleAfter is the time without calls after which a queue that is not busy is closed. It must
	// be at least a minute, which is longer than any call. 0 = never.
	IdleAfter time.Duration
	// Home decides which queues this process owns. If it is nil, as with the embedded server, the
	// process serves every queue, and stands by while another such process serves it.
	Home Home
	// Retention, if set, confirms a queue's retention period before messages expire by it. While it
	// cannot, none expire. If it is nil, the period in the latest Settings applies immediately.
	Retention RetentionSource
	// Level, if set, returns the format level of the deployment, and must not block. Journals get no
	// record of a higher level. Below level 4, moves use the producer IDs that earlier gateways know,
	// and their targets do not split. The default is the latest level.
	Level func() format.Level
	// LevelIsFixed means that Level never reaches 6, because the program was written for release 0.4 or an earlier one.
	// Upgraded implies it. A FIFO queue is then purged as if it had no Spec.Generations.
	LevelIsFixed bool
	// Upgraded, if set, reports whether the format level is 4 rather than 3.
	//
	// Deprecated: Use Level, which overrides it.
	Upgraded func() bool
	// CheckClock compares the local clock with the server's write times once a minute while
	// journals are written, and logs a warning if they differ by more than a second.
	CheckClock bool
	// ReadQuota means that the server reads whole blobs and limits reads to twice a partition's write
	// speed, as YDB does. Searches of an open queue then use at most half of that. The bodies of messages in
	// flight and the responses of searches stay cached, and a receive passes over messages whose bodies are not.
	ReadQuota bool
	// Logger; nil discards.
	Logger *slog.Logger
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

// FormatLevel is the type of Options.Level. docs/upgrading.md lists the levels.
type FormatLevel = format.Level

func (o Options) withDefaults() Options {
	o.Address = cmp.Or(o.Address, "sqsgate")
	o.BodyCacheBytes = cmp.Or(o.BodyCacheBytes, 128<<20)
	o.MaxDelayed = cmp.Or(o.MaxDelayed, defaultMaxDelayed)
	o.MaxReceivedBytes = cmp.Or(o.MaxReceivedBytes, 128<<20)
	o.MaxAnswerBytes = cmp.Or(o.MaxAnswerBytes, 16<<20)
	if o.Level == nil {
		o.Level = format.FromUpgraded(o.Upgraded)
		o.LevelIsFixed = o.Upgraded != nil
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

func (o Options) validate() error {
	if o.Topics == nil || o.Scheme == nil {
		return errors.New("consumer: Topics and Scheme are required")
	}
	if o.Database == "" || o.StateRoot == "" {
		return errors.New("consumer: Database and StateRoot are required")
	}
	if min(o.MaxAnswerBytes, o.BodyCacheBytes, o.MaxDelayed, o.MaxReceivedBytes, o.DeduplicationBytes) < 0 {
		return errors.New("consumer: a limit is negative")
	}
	if o.IdleAfter != 0 && o.IdleAfter < time.Minute {
		return errors.New("consumer: IdleAfter is below a minute")
	}
	return nil
}

// Consumer holds the consumers of all queues in use by this process.
type Consumer struct {
	opts         Options
	metrics      *metrics
	journals     journal.Topics // creates the queues' journals
	bodies       *bodies.Cache
	reads        *fetch.Pool
	describes    *sharedDescribes // for sharded queues
	aside        *asideBudget
	memory       *budget // bytes of received messages
	ids          *dedup.Budget
	pendingMoves pendingMoves
	skew         *skewMonitor
	confirmer    *confirmer
	readerName   string
	frontier     func(topology.Map) []int64 // topology.Map.Frontier, unless a simulation disables that rule
	closing      chan struct{}              // closed by Close

	mu     sync.RWMutex
	queues map[queueKey]*Queue
	topics map[string][]*Queue // by topic, for Wrote
	// dropping holds the queues that are being stopped or whose journals are being removed.
	// Opening a queue of the same name waits for the channel.
	dropping map[queueKey]chan struct{}
	// closedQueues holds the summaries of queues that are not open.
	closedQueues map[queueKey]summary
	ending       sync.WaitGroup // the goroutines of Forget
	// waitsEnded means that EndWaits was called.
	waitsEnded bool
	closed     bool
}

// queueKey identifies a shard of a queue, whatever its incarnation.
type queueKey struct {
	topic, consumer string
	shard           int
}

func (s *Spec) queueKey() queueKey { return queueKey{s.Topic, s.Consumer, s.Shard} }

// allShards iterates over the keys that the shards of a queue can have.
func allShards(topic, consumer string) iter.Seq[queueKey] {
	return func(yield func(queueKey) bool) {
		for i := 0; i < shard.Max && yield(queueKey{topic, consumer, i}); i++ {
		}
	}
}

// New creates a Consumer with no open queues. The caller must Close it.
func New(opts Options) (*Consumer, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	c := &Consumer{
		opts:       opts,
		readerName: newReaderName(&opts),
		frontier:   topology.Map.Frontier,
		skew:       newSkewMonitor(&opts),
		confirmer:  &confirmer{source: opts.Retention, log: opts.Logger},
		ids:        dedup.NewBudget(opts.DeduplicationBytes, opts.Logger),
		journals:   journal.Topics{Topics: opts.Topics, Scheme: opts.Scheme, Logger: opts.Logger},
		describes:  new(sharedDescribes),
		bodies:     bodies.New(opts.BodyCacheBytes),
		aside:      &asideBudget{budget: newBudget(opts.MaxDelayed)},
		memory:     newBudget(opts.MaxReceivedBytes),
		queues:     make(map[queueKey]*Queue),
		topics:     make(map[string][]*Queue),

		dropping: make(map[queueKey]chan struct{}),
		closing:  make(chan struct{}),

		closedQueues: make(map[queueKey]summary),
	}
	var randomReads *bodies.Cache // Without a quota, reading again is cheap.
	if opts.ReadQuota {
		randomReads = c.bodies
	}
	c.reads = fetch.NewPool(randomReads)
	c.metrics = newMetrics(opts.Registerer, c.unserved, c.aside, c.bodies, c.ids)
	if opts.Registerer != nil {
		opts.Registerer.MustRegister(newQueueMetrics(c))
	}
	if opts.Home != nil {
		c.ending.Go(c.watchHome)
	}
	if opts.IdleAfter > 0 {
		c.ending.Go(c.closeIdleQueues)
	}
	return c, nil
}

// unserved counts the partitions that are not served because of a failure.
func (c *Consumer) unserved() float64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	n := 0
	for _, q := range c.queues {
		for _, o := range q.assignment.all() {
			n += boolToInt(o.broken() != nil)
		}
	}
	return float64(n)
}

// Queue returns the consumer of a queue, opening it on first use. Changed settings in spec
// are applied. A different incarnation stops the old queue.
func (c *Consumer) Queue(spec Spec) *Queue {
	key := spec.queueKey()
	c.mu.RLock()
	if q := c.inUse(&spec); q != nil {
		q.touch()
		c.mu.RUnlock()
		q.configure(spec.Settings)
		return q
	}
	c.mu.RUnlock()
	c.mu.Lock()
	old := c.queues[key]
	if old != nil && old.spec.Incarnation == spec.Incarnation {
		old.touch()
		c.mu.Unlock()
		old.configure(spec.Settings)
		return old
	}
	q := newQueue(c, spec)
	var rejected error
	switch {
	case c.closed:
		rejected = ErrUnavailable
	case !c.here(&spec):
		rejected = ErrMoved
	}
	if rejected != nil {
		c.mu.Unlock()
		q.fail(rejected)
		return q
	}
	if c.waitsEnded {
		q.waits.close(nil)
	}
	c.forget(key)
	for other := range allShards(spec.Topic, spec.Consumer) {
		if earlier := c.queues[other]; earlier != nil && earlier.spec.Incarnation != spec.Incarnation {
			c.stopDeleted(other, earlier)
		}
	}
	c.queues[key] = q
	c.topics[spec.Topic] = append(c.topics[spec.Topic], q)
	q.start(c.dropping[key])
	c.mu.Unlock()
	if old != nil {
		old.stop(ErrQueueGone)
	}
	return q
}

// forget takes a queue out of the maps. c.mu is held.
func (c *Consumer) forget(key queueKey) {
	delete(c.queues, key)
	delete(c.closedQueues, key)
	// A new slice: Wrote reads the old one without the lock.
	var rest []*Queue
	for _, q := range c.topics[key.topic] {
		if q.spec.queueKey() != key {
			rest = append(rest, q)
		}
	}
	if len(rest) == 0 {
		delete(c.topics, key.topic)
		return
	}
	c.topics[key.topic] = rest
}

// Forget stops the consumer of a deleted queue, if that incarnation is open. It does not
// wait, and it leaves the journal for Drop to remove.
func (c *Consumer) Forget(topic, consumer string, incarnation uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range allShards(topic, consumer) {
		delete(c.closedQueues, key)
		if q := c.queues[key]; q != nil && q.spec.Incarnation == incarnation {
			c.stopDeleted(key, q)
		}
	}
}

// stopDeleted begins to stop an open shard of a queue that no longer exists. c.mu is held.
func (c *Consumer) stopDeleted(key queueKey, q *Queue) {
	if c.dropping[key] != nil || c.closed {
		return
	}
	done := c.beginDrop(key)
	c.ending.Go(func() {
		q.stop(ErrQueueGone)
		c.endDrop(key, done)
	})
}

// beginDrop removes a queue that is about to stop from the maps. Reopening it waits for endDrop.
// c.mu is held.
func (c *Consumer) beginDrop(key queueKey) (done chan struct{}) {
	c.forget(key)
	done = make(chan struct{})
	c.dropping[key] = done
	return done
}

// awaitDrop waits until no queue with this key is stopping. c.mu is held, and is unlocked while
// waiting.
func (c *Consumer) awaitDrop(key queueKey) {
	for c.dropping[key] != nil {
		ended := c.dropping[key]
		c.mu.Unlock()
		<-ended
		c.mu.Lock()
	}
}

func (c *Consumer) endDrop(key queueKey, done chan struct{}) {
	c.mu.Lock()
	delete(c.dropping, key)
	c.mu.Unlock()
	close(done)
}

// Drop stops the consumer of a deleted queue, if it is open, and removes its journal.
// Waiting receives fail with ErrQueueGone. Drop is idempotent and may be called on any gateway. It
// does not affect a newer incarnation of the same name.
func (c *Consumer) Drop(ctx context.Context, spec Spec) error {
	key := spec.queueKey()
	if spec.Shards > 1 {
		c.Forget(spec.Topic, spec.Consumer, spec.Incarnation)
	}
	c.mu.Lock()
	for stopping := range allShards(spec.Topic, spec.Consumer) {
		c.awaitDrop(stopping)
	}
	c.awaitDrop(key) // The lock may have been unlocked since.
	q := c.queues[key]
	if q != nil && q.spec.Incarnation != spec.Incarnation {
		c.mu.Unlock()
		if !spec.OwnJournal && !q.spec.OwnJournal {
			return nil // both incarnations use the same journal path
		}
		return c.removeJournal(ctx, &spec)
	}
	done := c.beginDrop(key)
	c.mu.Unlock()
	defer c.endDrop(key, done)

	if q != nil {
		q.stop(ErrQueueGone)
	}
	return c.removeJournal(ctx, &spec)
}

func (c *Consumer) removeJournal(ctx context.Context, spec *Spec) error {
	if err := journal.Remove(ctx, c.opts.Topics, c.opts.Scheme, c.stateRoot(), c.journalPath(spec)); err != nil {
		return fmt.Errorf("removing the journal of %s: %w", spec.Topic, err)
	}
	return nil
}

func (c *Consumer) stateRoot() string { return path.Join(c.opts.Database, c.opts.StateRoot) }

func (c *Consumer) journalPath(spec *Spec) string {
	relative := strings.TrimPrefix(spec.Topic, c.opts.Database)
	if spec.FlatJournal {
		return journal.FlatPath(c.stateRoot(), relative, spec.Consumer, spec.Incarnation)
	}
	return journal.Path(c.stateRoot(), relative, spec.Consumer, spec.journalIncarnation())
}

// Wrote notes that the message was acknowledged, so that a receive or count
// that follows sees it. It does not open a queue.
func (c *Consumer) Wrote(topic string, partition, offset int64) {
	c.mu.RLock()
	queues := c.topics[topic]
	c.mu.RUnlock()
	for _, q := range queues {
		if !q.client.inOtherShard(partition) {
			q.assignment.wrote(partition, offset)
		}
	}
}

// Ready returns the errors of all open queues, or nil if there are none: partitions that are not
// served, and visible messages that may be blocked by those that are set aside (CrowdedError).
// Standing by for another process is not an error.
func (c *Consumer) Ready() error {
	c.mu.RLock()
	queues := slices.Collect(maps.Values(c.queues))
	c.mu.RUnlock()
	var errs []error
	for _, q := range queues {
		if err := q.assignment.failure(); err != nil && !errors.Is(err, errStandby) {
			errs = append(errs, fmt.Errorf("queue %s consumer %s: %w", q.spec.Topic, q.spec.Consumer, err))
		}
		if err := q.crowdedError(); err != nil {
			errs = append(errs, fmt.Errorf("queue %s consumer %s: %w", q.spec.Topic, q.spec.Consumer, err))
		}
	}
	return errors.Join(errs...)
}

// EndWaits completes all long polls and makes later ones return immediately. Call it when the
// process is about to stop.
func (c *Consumer) EndWaits() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waitsEnded = true
	for _, q := range c.queues {
		q.waits.close(nil)
	}
}

// Close stops every queue: it completes waiting calls, flushes journals, writes snapshots and
// commits finished offsets. Leases stay valid for the next owner. Close waits for all of this, and
// aborts what is still running when ctx ends.
func (c *Consumer) Close(ctx context.Context) error {
	c.mu.Lock()
	if !c.closed {
		close(c.closing)
	}
	c.closed = true
	queues := c.queues
	c.queues = make(map[queueKey]*Queue)
	c.topics = make(map[string][]*Queue)
	c.mu.Unlock()

	defer c.reads.Close()
	done := make(chan struct{})
	for _, q := range queues {
		c.ending.Go(func() { q.stop(ErrUnavailable) })
	}
	go func() {
		c.ending.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		for _, q := range queues {
			q.cancel()
		}
		<-done
		return fmt.Errorf("closing the consumers: %w", ctx.Err())
	}
}
