package depth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/traffic"
)

const (
	// refreshWorkers is how many queues have their messages counted at a time.
	refreshWorkers = 4
	// depthMaxAge is how long counts are exported without a successful refresh.
	depthMaxAge = 3 * time.Minute
	// loadedTimeout bounds how long a scrape spends reading the in-memory counts of loaded queues.
	loadedTimeout = 250 * time.Millisecond
	// refreshBudget is the time after which a refresh of the message counts starts on no further queues. The next
	// refresh begins with the queues that were left out.
	refreshBudget = 30 * time.Second
	// A refresh is followed by a pause of pauseFactor times its duration, at most maxPause, so
	// that frequent scrapes do not keep the cluster busy.
	pauseFactor = 4
	maxPause    = 10 * time.Second
	// omittedPerRefresh is how many unexported queues (those beyond MaxQueues) each refresh counts. Refreshes rotate
	// through these queues to find any that have messages.
	omittedPerRefresh = 250
)

// Options configures Metrics.
type Options struct {
	// MaxQueues bounds the exported queues. 0 exports none. Queues with messages come first, then dead-letter queues,
	// then queues in use. The same limit applies separately to the queues with traffic counters, and to the
	// consumers of other applications.
	MaxQueues int
	// Filter selects queues by name. Nil selects all.
	Filter *regexp.Regexp
	// Wait is how long a scrape waits for the refresh that it starts. Leave it 0 unless the topic
	// server is in this process.
	Wait time.Duration
}

// Metrics is a prometheus.Collector of the depth and age of the queues that this gateway owns. A scrape reads the
// in-memory counts of loaded queues and starts a refresh in the background, which gets counts from the topic server.
// Nothing runs without scrapes. It also exports each queue's traffic at this gateway, whichever gateway owns the queue.
//
// A refresh loads no queue and writes nothing. It costs one DescribeConsumer call per queue, refreshWorkers at a
// time. For an unloaded queue that has changed, it also spends up to a second reading the journal and, per
// partition, up to 2,000 visible messages or 1 MiB, and 16 MiB of delayed messages. Later messages count as
// visible. YDB returns a whole storage blob for even a small read, so a backlog that only grows is reread only
// after five minutes, and then once an hour. Under a read quota, it reads only the journal and a few small messages while
// another queue of the topic may be in use.
//
// At most every readersInterval, a refresh also describes each topic, and measures the consumers of other applications.
type Metrics struct {
	broker *broker.Broker
	log    *slog.Logger
	opts   Options

	messages, age, retention, info, omitted, unknown *prometheus.Desc
	retentionUsed                                    *prometheus.Desc
	redriveIgnored                                   *prometheus.Desc

	traffic *traffic.Collector
	readers *readers

	mu      sync.Mutex
	samples map[depthKey]depthSample
	// done is closed when the latest refresh has ended, and cancel ends it. Both are nil before the first refresh.
	done        chan struct{}
	cancel      context.CancelFunc
	running     bool
	pausedUntil time.Time
	closed      bool
}

// depthKey distinguishes a queue from an earlier one of the same name.
type depthKey struct {
	name        string
	incarnation uint64
}

func depthKeyOf(q *catalog.Queue) depthKey { return depthKey{q.Name, q.Incarnation} }

type depthSample struct {
	depth          consumer.Depth
	counted, tried time.Time // times of the last success and the last attempt
	failingSince   time.Time // zero if the last attempt succeeded
}

// NewMetrics returns a collector for the broker's queues. The caller registers and closes it.
func NewMetrics(b *broker.Broker, log *slog.Logger, opts Options) *Metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &Metrics{
		broker: b, log: log, opts: opts, samples: make(map[depthKey]depthSample),
		messages:  desc("sqsgate_queue_messages", "Messages in a queue, by state: visible, in_flight, delayed.", "queue", "state"),
		age:       desc("sqsgate_queue_oldest_message_age_seconds", "Age of the oldest message of a queue in any state, or 0 if it is empty. Alert before it reaches sqsgate_queue_retention_seconds.", "queue"),
		retention: desc("sqsgate_queue_retention_seconds", "Age at which the messages of a queue can be lost: its MessageRetentionPeriod, or the time for which its topic keeps unread messages if that is shorter.", "queue"),
		info:      desc("sqsgate_queue_info", "Always 1. dead_letter is true if the redrive policy of a queue or subscription names the queue.", "queue", "fifo", "dead_letter"),
		omitted:   desc("sqsgate_queue_depth_omitted", "Queues whose depth is not exported because of metrics.max_queues. Alert above 0."),
		unknown:   desc("sqsgate_queue_depth_unknown", "Queues whose depth is not exported because they have not been counted in the last three minutes."),
		traffic:   traffic.NewCollector(b.Traffic, opts.MaxQueues, opts.Filter),
		readers:   newReaders(b, opts.MaxQueues),

		retentionUsed: desc("sqsgate_queue_retention_used_seconds",
			"How much of the retention period the oldest message of a queue has used, while a restore makes that less than its age. Otherwise the series is absent.", "queue"),
		redriveIgnored: desc("sqsgate_queue_redrive_ignored",
			"1 while the RedrivePolicy of a queue has no effect, because its dead-letter queue is missing or unusable. Otherwise the series is absent.", "queue"),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.messages, m.age, m.retention, m.retentionUsed, m.info, m.redriveIgnored, m.omitted, m.unknown} {
		out <- d
	}
	m.traffic.Describe(out)
	m.readers.describe(out)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.traffic.Collect(out)

	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	deadLetters := m.broker.DeadLetterQueues()
	queues := m.selectQueues(deadLetters)
	exported := min(len(queues), m.opts.MaxQueues)
	topics := m.withDeletedQueues(queues[:exported])
	if done := m.startRefresh(queues[:exported], queues[exported:], topics); done != nil && m.opts.Wait > 0 {
		select {
		case <-done:
		case <-time.After(m.opts.Wait):
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), loadedTimeout)
	defer cancel()
	unknown := 0
	for _, q := range queues[:exported] {
		gauge(m.info, 1, q.Name, strconv.FormatBool(q.FIFO), strconv.FormatBool(deadLetters[q.Name]))
		retention := m.broker.Catalog.KnownRetention(q)
		gauge(m.retention, float64(retention), q.Name)
		if m.broker.RedriveObstacleOf(q) != broker.NoObstacle {
			gauge(m.redriveIgnored, 1, q.Name)
		}

		d, at, ok := m.current(ctx, q)
		if !ok {
			unknown++
			continue
		}
		gauge(m.messages, float64(d.Visible), q.Name, "visible")
		gauge(m.messages, float64(d.InFlight), q.Name, "in_flight")
		gauge(m.messages, float64(d.Delayed), q.Name, "delayed")

		counted := m.broker.Clock.Server().Add(-time.Since(at))
		age := d.Age(counted).Seconds()
		gauge(m.age, age, q.Name)
		if used := max(0, q.PeriodUsed(counted, age, retention)); used < age {
			gauge(m.retentionUsed, used, q.Name)
		}
	}
	gauge(m.omitted, float64(len(queues)-exported))
	gauge(m.unknown, float64(unknown))
	m.readers.collect(out, topics)
}

// withDeletedQueues returns the queues whose topics' readers are exported: the given ones and, up to MaxQueues in all, the
// deleted ones whose topics remain.
func (m *Metrics) withDeletedQueues(exported []*catalog.Queue) []*catalog.Queue {
	deleted := slices.DeleteFunc(m.broker.Catalog.DeletedQueues(), func(q *catalog.Queue) bool { return !m.selects(q) })
	return slices.Concat(exported, deleted[:min(len(deleted), m.opts.MaxQueues-len(exported))])
}

// selects reports whether the filter selects a queue, and this gateway owns it.
func (m *Metrics) selects(q *catalog.Queue) bool {
	return (m.opts.Filter == nil || m.opts.Filter.MatchString(q.Name)) && m.broker.Owns(q)
}

// Close ends a running refresh and waits for it. Later scrapes start no refresh.
func (m *Metrics) Close() {
	m.mu.Lock()
	m.closed = true
	done := m.done
	cancel := m.cancel
	m.mu.Unlock()
	if done != nil {
		cancel()
		<-done
	}
}

// selectQueues returns the queues that this gateway owns and the filter selects, ordered by their
// importance to alerts and then by name. It drops the samples of all other queues.
func (m *Metrics) selectQueues(deadLetters map[string]bool) []*catalog.Queue {
	m.mu.Lock()
	known := maps.Clone(m.samples)
	m.mu.Unlock()
	var withDeadLetters, withMessages, emptyDeadLetters, inUse, idle []*catalog.Queue
	for q := range m.broker.All {
		if !m.selects(q) {
			continue
		}
		empty := known[depthKeyOf(q)].depth.Counts == consumer.Counts{}
		delete(known, depthKeyOf(q))
		switch {
		case !empty && deadLetters[q.Name]:
			withDeadLetters = append(withDeadLetters, q)
		case !empty:
			withMessages = append(withMessages, q)
		case deadLetters[q.Name]:
			emptyDeadLetters = append(emptyDeadLetters, q)
		case m.broker.InUse(q):
			inUse = append(inUse, q)
		default:
			idle = append(idle, q)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for key := range known {
		delete(m.samples, key)
	}
	return slices.Concat(withDeadLetters, withMessages, emptyDeadLetters, inUse, idle)
}

// current returns the depth of a queue and the time at which it was measured.
func (m *Metrics) current(ctx context.Context, q *catalog.Queue) (consumer.Depth, time.Time, bool) {
	m.mu.Lock()
	sample := m.samples[depthKeyOf(q)]
	m.mu.Unlock()
	now := time.Now()
	// Stop trusting the in-memory counts once refreshes have failed for depthMaxAge. While the server is unreachable,
	// those counts miss the messages of other writers.
	if ctx.Err() == nil && (sample.failingSince.IsZero() || now.Sub(sample.failingSince) < depthMaxAge) {
		if d, ok := m.broker.LoadedDepth(ctx, q); ok {
			return d, now, true
		}
	}
	return sample.depth, sample.counted, now.Sub(sample.counted) < depthMaxAge
}

// startRefresh starts to count the exported queues and some of the omitted ones, and to measure the readers of topics,
// unless a refresh is running or has just ended. It returns a channel that is closed when the latest refresh has
// ended, or nil.
func (m *Metrics) startRefresh(exported, omitted, topics []*catalog.Queue) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	mayStart := !m.closed && !m.running && !time.Now().Before(m.pausedUntil)
	if !mayStart || len(topics) == 0 {
		return m.done
	}
	stalestFirst := func(a, b *catalog.Queue) int {
		return m.samples[depthKeyOf(a)].tried.Compare(m.samples[depthKeyOf(b)].tried)
	}
	slices.SortStableFunc(omitted, stalestFirst)
	queues := slices.Concat(exported, omitted[:min(len(omitted), omittedPerRefresh)])
	slices.SortStableFunc(queues, stalestFirst)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	m.running = true
	m.done = done
	m.cancel = cancel
	go func() {
		defer close(done)
		defer cancel()
		m.refresh(ctx, queues, topics)
	}()
	return done
}

func (m *Metrics) refresh(ctx context.Context, queues, topics []*catalog.Queue) {
	began := time.Now()
	var g errgroup.Group
	g.SetLimit(refreshWorkers)
	for _, q := range queues {
		if ctx.Err() != nil || time.Since(began) >= refreshBudget {
			break
		}
		g.Go(func() error { return m.refreshQueue(ctx, depthKeyOf(q)) })
	}
	if err := errors.Join(g.Wait(), m.readers.refresh(ctx, topics)); err != nil && ctx.Err() == nil {
		m.log.LogAttrs(ctx, slog.LevelWarn, "cannot refresh the depth metrics of some queues", slog.Any("error", err))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = false
	m.pausedUntil = time.Now().Add(min(pauseFactor*time.Since(began), maxPause))
}

// refreshQueue counts the messages of one queue. If the count keeps failing, only the first failure returns an error.
func (m *Metrics) refreshQueue(ctx context.Context, key depthKey) error {
	q, found := m.broker.Catalog.Cached(key.name)
	if !found || q.Incarnation != key.incarnation {
		return nil
	}
	d, err := m.broker.Depth(ctx, &q)
	if err == nil {
		m.broker.Catalog.ReportedRetention(ctx, &q) // Collect exports the result, which the catalog keeps.
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	sample := m.samples[key]
	sample.tried = time.Now()
	switch {
	case err == nil:
		sample.depth = d
		sample.counted = sample.tried
		sample.failingSince = time.Time{}
	case sample.failingSince.IsZero():
		sample.failingSince = sample.tried
		err = fmt.Errorf("queue %s: %w", q.Name, err)
	default:
		err = nil
	}
	m.samples[key] = sample
	return err
}
