package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/consumer/journal"
	"sqsgate/internal/retry"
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
	// Address is this gateway's internal address: reader_name of its read sessions.
	Address string
	// Writers write messages that move to other queues. Without it no message is moved,
	// whatever the redrive policies say, and MoveOut must not be called.
	Writers *partition.Pool
	// Resolve finds the queue of a target of MoveOut. sourceARN is where the message
	// came from, for TargetSources. False: there is no such queue (any more).
	Resolve func(target uint64, sourceARN string) (Destination, bool)
	// BodyCacheBytes bounds the bodies kept in memory, over all queues; default 128 MiB.
	BodyCacheBytes int64
	// MaxAnswerBytes bounds what the messages of one receive have together, as they
	// are returned; default 16 MiB.
	MaxAnswerBytes int64
	// MaxReceivedBytes bounds the memory of what is received until it is encoded, over all
	// queues; default 128 MiB.
	MaxReceivedBytes int64
	// SkipOversized deletes messages that have more by themselves. Without it they
	// go to the dead-letter queue of the redrive policy, where there is one.
	SkipOversized bool
	// MaxDelayed bounds the delayed messages of standard queues in memory, over all
	// queues, at 24 bytes and more each; default 5,000,000.
	MaxDelayed int64
	// IdleAfter is after how long without a call a queue ends that is not busy; at least a
	// minute, which no call takes. 0 = never.
	IdleAfter time.Duration
	// Home tells which queues this process serves where it is one of several; nil = all that
	// the read sessions of their consumers get.
	Home Home
	// CheckClock compares the local clock with the server's write times once a minute while
	// journals are written, and logs a warning if they differ by more than a second.
	CheckClock bool
	// Logger; nil discards.
	Logger *slog.Logger
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

func (o Options) withDefaults() Options {
	o.Address = cmp.Or(o.Address, "sqsgate")
	o.BodyCacheBytes = cmp.Or(o.BodyCacheBytes, 128<<20)
	o.MaxDelayed = cmp.Or(o.MaxDelayed, defaultMaxDelayed)
	o.MaxReceivedBytes = cmp.Or(o.MaxReceivedBytes, 128<<20)
	o.MaxAnswerBytes = cmp.Or(o.MaxAnswerBytes, 16<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

func (o Options) validate() error {
	if o.Topics == nil || o.Scheme == nil {
		return errors.New("consumer: no connection given")
	}
	if o.Database == "" || o.StateRoot == "" {
		return errors.New("consumer: no database or no state root given")
	}
	if o.MaxAnswerBytes < 0 || o.BodyCacheBytes < 0 || o.MaxDelayed < 0 || o.MaxReceivedBytes < 0 {
		return errors.New("consumer: a limit is negative")
	}
	if o.IdleAfter < 0 || o.IdleAfter > 0 && o.IdleAfter < time.Minute {
		return errors.New("consumer: IdleAfter is below a minute")
	}
	return nil
}

// process is what the queues of a process share.
type process struct {
	opts     Options
	metrics  *metrics
	journals journal.Topics // makes those of queues
	bodies   *budget        // bytes of messages that are loaded
	delayed  *budget        // messages
	memory   *budget        // of what is received
	transit  transit
	skew     *skewMonitor
}

// Consumer holds the shared consumers of all queues in use by this process.
type Consumer struct {
	*process
	log     *slog.Logger
	closing chan struct{} // closed by Close

	mu     sync.RWMutex
	queues map[queueKey]*Queue
	topics map[string][]*Queue // by topic, for Wrote
	// dropping holds the queues that are being ended and their journals removed: a
	// queue made again under the name waits for it.
	dropping map[queueKey]chan struct{}
	// closedQueues holds those that are closed because they were idle.
	closedQueues map[queueKey]summary
	ending       sync.WaitGroup // the goroutines of Forget
	// impatient: EndWaits was called.
	impatient bool
	closed    bool
}

type queueKey struct{ topic, consumer string }

// New makes a Consumer without queues. Close it.
func New(opts Options) (*Consumer, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	c := &Consumer{
		process: &process{
			opts:     opts,
			skew:     newSkewMonitor(&opts),
			journals: journal.Topics{Topics: opts.Topics, Scheme: opts.Scheme, Logger: opts.Logger},
			bodies:   newBudget(opts.BodyCacheBytes), delayed: newBudget(opts.MaxDelayed), memory: newBudget(opts.MaxReceivedBytes),
		},
		log:    opts.Logger,
		queues: make(map[queueKey]*Queue),
		topics: make(map[string][]*Queue),

		dropping: make(map[queueKey]chan struct{}),
		closing:  make(chan struct{}),

		closedQueues: make(map[queueKey]summary),
	}
	c.metrics = newMetrics(opts.Registerer, c.unserved, func() float64 { return float64(c.delayed.used.Load()) })
	if opts.Registerer != nil {
		opts.Registerer.MustRegister(newQueueMetrics(c))
	}
	if opts.Home != nil {
		c.ending.Go(c.followHome)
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
		n += q.assignment.broken()
	}
	return float64(n)
}

// Queue returns the shared consumer of a queue, opening it on first use. A Spec
// with other settings updates them; one with another incarnation ends the old.
func (c *Consumer) Queue(spec Spec) *Queue {
	key := queueKey{spec.Topic, spec.Consumer}
	c.mu.RLock()
	q := c.queues[key]
	if q != nil && q.spec.Incarnation == spec.Incarnation {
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
	q = newQueue(c, spec)
	var refused error
	switch {
	case c.closed:
		refused = ErrUnavailable
	case !c.here(&spec):
		refused = ErrMoved
	}
	if refused != nil {
		c.mu.Unlock()
		q.fail(refused)
		return q
	}
	if c.impatient {
		q.waits.close(nil)
	}
	c.forget(key)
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
		if q.spec.Consumer != key.consumer {
			rest = append(rest, q)
		}
	}
	if len(rest) == 0 {
		delete(c.topics, key.topic)
		return
	}
	c.topics[key.topic] = rest
}

// Forget ends the shared consumer of a queue that is not there any more, when it
// is open in that incarnation. It does not wait; what happens to the queue's
// journal is up to the caller of Drop.
func (c *Consumer) Forget(topic, consumer string, incarnation uint64) {
	key := queueKey{topic, consumer}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.closedQueues, key)
	q := c.queues[key]
	if q == nil || q.spec.Incarnation != incarnation || c.dropping[key] != nil || c.closed {
		return
	}
	done := c.beginDrop(key)
	c.ending.Go(func() {
		q.stop(ErrQueueGone)
		c.endDrop(key, done)
	})
}

// beginDrop takes a queue out of the maps that is about to end: opening it again
// waits until endDrop. c.mu is held.
func (c *Consumer) beginDrop(key queueKey) (done chan struct{}) {
	c.forget(key)
	done = make(chan struct{})
	c.dropping[key] = done
	return done
}

// awaitDrop returns when no queue of the key is ending. c.mu is held, but for the wait.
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

// Drop ends the shared consumer of a deleted queue, where it is open, and removes its
// journal: waiting receives are answered with ErrQueueGone. It may be called on any
// gateway, any number of times, and when the name has a queue of another incarnation
// by now, which goes on undisturbed.
func (c *Consumer) Drop(ctx context.Context, spec Spec) error {
	key := queueKey{spec.Topic, spec.Consumer}
	c.mu.Lock()
	c.awaitDrop(key)
	q := c.queues[key]
	if q != nil && q.spec.Incarnation != spec.Incarnation {
		c.mu.Unlock()
		if !spec.OwnJournal && !q.spec.OwnJournal {
			return nil // theirs is at the same path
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
		q.assignment.wrote(partition, offset)
	}
}

// Ready tells why some partition in use is not served, and where ready messages may wait
// (CrowdedError); nil when nothing is wrong.
func (c *Consumer) Ready() error {
	c.mu.RLock()
	queues := make([]*Queue, 0, len(c.queues))
	for _, q := range c.queues {
		queues = append(queues, q)
	}
	c.mu.RUnlock()
	var errs []error
	for _, q := range queues {
		if err := q.assignment.trouble(); err != nil {
			errs = append(errs, fmt.Errorf("queue %s consumer %s: %w", q.spec.Topic, q.spec.Consumer, err))
		}
		if err := q.crowded(); err != nil {
			errs = append(errs, fmt.Errorf("queue %s consumer %s: %w", q.spec.Topic, q.spec.Consumer, err))
		}
	}
	return errors.Join(errs...)
}

// EndWaits answers the receives that wait, and makes later ones answer at once:
// the process is about to stop.
func (c *Consumer) EndWaits() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.impatient = true
	for _, q := range c.queues {
		q.waits.close(nil)
	}
}

// Close ends every queue: calls that wait are answered, journals are flushed and
// get a snapshot, finished offsets are committed. Leases stand, for the next owner.
// It waits for all of it; what is not over when ctx ends is cut short.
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
		return fmt.Errorf("closing the shared consumers: %w", ctx.Err())
	}
}

// backOff is how long the n-th attempt (from 0) waits for its turn.
func backOff(n int) time.Duration {
	return retry.Pauses{First: 50 * time.Millisecond, Last: 2 * time.Second}.After(n)
}
