package catalog

import (
	"context"
	"log/slog"
	"path"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/time/rate"

	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/clock"
	"sqsgate/internal/repeats"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

const (
	// scanTimeout bounds each step of a scan, so that a slow step cannot starve the later ones.
	scanTimeout = time.Minute
	// objectTimeout bounds the time that a step spends on one directory or queue.
	objectTimeout = scanTimeout / 4
	// creationGrace is how long a new queue may lack a topic before a scan completes its creation.
	creationGrace = time.Minute
	// listRate bounds the number of directories listed per second.
	listRate = 500
	// maxSkippedScans bounds the backoff, in scans, for topics without the consumer and for
	// directories without topics.
	maxSkippedScans = 32
)

// scanner finds topics that were created or dropped externally, and completes the work that any gateway has left
// unfinished. Only its own goroutine uses it, apart from the workers of settleLookedUp.
type scanner struct {
	log       *replica.Log
	server    *scheme.Client
	names     replica.Names
	keys      *keylock.Mutex
	ownership *ownership
	retainer  *retainer
	deleter   *deleter
	verifier  *verifier
	creator   *creator
	clock     *clock.Clock
	logger    *slog.Logger

	interval         time.Duration     // Options.RefreshInterval
	journals         Journals          // Options.Journals
	findsChangefeeds bool              // Options.Tables is set
	isNamed          func(string) bool // Options.IsNamed
	failures         prometheus.Counter

	scans int
	// plain holds when to check each topic that is not a queue again, so that not every scan describes all unrelated
	// topics. It has only the topics that the last scan saw.
	plain map[string]scanBackoff
	// bare holds when to list each directory again in which the last scan saw no topics.
	bare map[string]scanBackoff
	// tables holds the tables below the queue root, by path, until DescribeTable finds them gone.
	tables map[string]table
	pace   *rate.Limiter // limits directory listings
	// markersSeen holds when a scan first listed each marker directory (marker.go).
	markersSeen map[string]time.Time
	// settled holds when settleLookedUp has last checked a queue, by incarnation.
	settled map[uint64]time.Time
}

func newScanFailures(r prometheus.Registerer) prometheus.Counter {
	return promauto.With(r).NewCounter(prometheus.CounterOpts{
		Name: "sqsgate_catalog_refresh_failures_total", Help: "Failed scans for externally created or dropped topics.",
	})
}

// scanBackoff delays the next check of a topic or directory by a number of scans.
type scanBackoff struct {
	identity string
	until    int // the number of the scan that makes the next check
	interval int
}

// longer doubles the interval. now is the number of the current scan.
func (r scanBackoff) longer(now int) scanBackoff {
	interval := min(max(1, 2*r.interval), maxSkippedScans)
	return scanBackoff{identity: r.identity, until: now + interval, interval: interval}
}

// run scans the queue root immediately and then every RefreshInterval, until ctx ends.
func (w *scanner) run(ctx context.Context) {
	if w.log.Await(ctx) != nil {
		return
	}
	ticker := time.NewTicker(w.interval)
	defer ticker.Stop()
	var line repeats.Line
	for {
		failed := w.scan(ctx)
		switch {
		case len(failed) == 0:
			line.Reset()
		case ctx.Err() == nil:
			w.failures.Inc()
			for _, err := range failed {
				if line.ShouldLog(err) {
					w.logger.LogAttrs(ctx, slog.LevelWarn, "topic scan failed", slog.Any("error", err))
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// scan runs one scan and returns its errors. An error for one directory or queue does not stop the scan.
func (w *scanner) scan(ctx context.Context) (failed []error) {
	w.scans++
	var found *listing
	steps := []func(context.Context) []error{
		w.settleLookedUp,
		func(ctx context.Context) []error {
			found = w.listRoot(ctx)
			return found.failed
		},
		func(ctx context.Context) []error { return w.addChangefeeds(ctx, found.topics) },
		func(ctx context.Context) []error { return add(nil, w.addSNSTopics(ctx, found.topics)) },
		w.finishRollbacks,
		w.finishDeletes,
		func(ctx context.Context) []error { return w.checkKnown(ctx, found) },
		func(ctx context.Context) []error { return w.adoptNew(ctx, found) },
		w.removeOrphaned,
		func(ctx context.Context) []error { return add(nil, w.forgetDroppedTopics(ctx, found)) },
		w.log.DropFutureCutoffs,
		w.retireAll,
		w.retainer.recheckRetention,
		w.removeMarkers,
	}
	for _, step := range steps {
		limited, cancel := context.WithTimeout(ctx, scanTimeout)
		failed = append(failed, step(limited)...)
		cancel()
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// addSNSTopics adds the topics that SNS topics have created, which are not under the queue root.
func (w *scanner) addSNSTopics(ctx context.Context, topics map[string]string) error {
	if !w.log.HasSNSEntries() {
		return nil
	}
	dir := path.Join(w.names.State, snsentry.Directory)
	children, err := w.server.List(ctx, dir)
	for _, child := range children {
		topics[path.Join(dir, child.GetName())] = ydb.TopicID(child)
	}
	return err
}

func (w *scanner) finishDeletes(ctx context.Context) (failed []error) {
	left := w.log.Deletions()
	for i := range left {
		name := left[i].Name
		err := w.locked(ctx, name, func(ctx context.Context) error {
			if e, ok := w.log.Deleting(name); ok {
				return w.deleter.finishDelete(ctx, e, false)
			}
			return nil
		})
		failed = add(failed, err)
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// add appends err to failed, unless it is nil or only means that the queue does not exist.
func add(failed []error, err error) []error {
	if err == nil || gone(err) {
		return failed
	}
	return append(failed, err)
}

// checkKnown removes a queue from the catalog if its topic was dropped or recreated, and completes unfinished
// creations.
func (w *scanner) checkKnown(ctx context.Context, found *listing) (failed []error) {
	// Collect the queues that the directory listing does not confirm. They are checked afterwards, because the view must
	// not be locked during I/O.
	var doubtful []string
	w.log.Visit(func(entries map[string]replica.Entry) {
		for name, e := range entries {
			identity, listed := found.topics[e.Topic]
			// Skip a subscription without its own consumer, because the check of its SNS topic covers it. Also skip topics
			// that an interrupted listing did not reach, to avoid describing all of them.
			if e.Stage() == snsentry.Cursor || (!listed && found.interrupted) {
				identity = e.TopicCreated
				listed = true
			}
			confirmed := e.Bound && listed && ydb.SameTopic(identity, e.TopicCreated)
			if !confirmed || w.verifier.isInDoubt(name) {
				doubtful = append(doubtful, name)
			}
		}
	})

	// An entry may have changed meanwhile, so it is read again under the lock of its name.
	for _, name := range doubtful {
		err := w.locked(ctx, name, func(ctx context.Context) error {
			e, ok := w.log.Entry(name)
			switch {
			case !ok:
				return nil
			case e.Bound:
				_, err := w.verifier.verify(ctx, e)
				return err
			case w.clock.Server().Sub(time.Unix(e.Created, 0)).Abs() < creationGrace:
				return nil
			default:
				_, err := w.creator.provision(ctx, e)
				return err
			}
		})
		failed = add(failed, err)
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// adoptNew records a queue for each newly found topic that has the default consumer.
func (w *scanner) adoptNew(ctx context.Context, found *listing) (failed []error) {
	// Discard the backoff of topics that no longer exist.
	for topic := range w.plain {
		if _, ok := found.topics[topic]; !ok && !found.interrupted {
			delete(w.plain, topic)
		}
	}

	for topic, identity := range found.topics {
		before, ok := w.plain[topic]
		if ok && before.identity == identity && w.scans < before.until {
			continue
		}

		name, parsed, consumer, err := w.names.Parse(w.names.Name(topic))
		if err != nil || parsed != topic {
			continue // the topic's path is not a valid queue name
		}
		if _, ok := w.log.Entry(name); ok {
			continue
		}

		err = w.locked(ctx, name, func(ctx context.Context) error {
			// A request may have created the queue while the scan waited for the lock.
			if _, ok := w.log.Entry(name); ok {
				return nil
			}
			_, err := w.creator.adopt(ctx, name, topic, consumer)
			return err
		})
		if ydb.Denied(err) { // other applications' topics may be private
			err = ErrNotFound
		}

		switch {
		case gone(err):
			before.identity = identity
			w.plain[topic] = before.longer(w.scans)
		case err == nil:
			delete(w.plain, topic)
		}

		failed = add(failed, err)
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// locked runs f for one queue, with its lock and within objectTimeout.
func (w *scanner) locked(ctx context.Context, name string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	unlock, err := w.keys.Lock(ctx, name)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	return f(ctx)
}
