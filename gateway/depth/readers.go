package depth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

const (
	// readersInterval is the shortest time between two measurements of a topic's consumers.
	readersInterval = 25 * time.Second
	// readersBudget is the time after which a refresh starts on no further topics. It also limits each topic.
	readersBudget = 10 * time.Second
	// readersPerTopic limits the exported consumers of one topic.
	readersPerTopic = 20
)

// readers exports the lag of the consumers with which other applications read the queues' topics.
type readers struct {
	broker *broker.Broker
	limit  int // of the exported consumers of all topics
	// idleInterval replaces readersInterval for a topic without readers.
	idleInterval time.Duration

	uncommitted, age, pending, retention, omitted *prometheus.Desc

	mu     sync.Mutex
	topics map[topicKey]topicSample
}

// topicKey distinguishes a topic from an earlier one at the same path.
type topicKey struct{ path, created string }

func topicKeyOf(q *catalog.Queue) topicKey { return topicKey{q.Topic, q.TopicCreated} }

type topicSample struct {
	readers []reader // in order of name; replaced, never changed
	omitted int
	tried   time.Time
	failing bool
}

type reader struct {
	broker.TopicConsumer
	lag      catalog.Lag
	pending  []pendingPartition
	measured time.Time // of the last success
	followed time.Time // since when the measurements have had no gap
}

func newReaders(b *broker.Broker, limit int) *readers {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"topic", "consumer"}, labels...), nil)
	}
	return &readers{
		broker:       b,
		limit:        limit,
		idleInterval: readersInterval,
		topics:       make(map[topicKey]topicSample),
		uncommitted:  desc("sqsgate_reader_uncommitted_messages", "Stored messages that a Topic API consumer has not committed."),
		age:          desc("sqsgate_reader_oldest_message_age_seconds", "Age of the oldest of those messages, or 0 if there is none. It is a lower bound if YDB does not report it."),
		retention:    desc("sqsgate_reader_retention_seconds", "Age at which the topic can remove those messages. The series is absent if no age limits them."),
		pending: desc("sqsgate_reader_pending_offset",
			"Committed offset in a partition whose backlog does not wait for older messages elsewhere. Of each consumer, the 10 that have been unchanged longest are exported.", "partition"),
		omitted: prometheus.NewDesc("sqsgate_reader_omitted",
			"Consumers that are not exported, because their topic has over 20, or all topics have over metrics.max_queues.", nil, nil),
	}
}

func (r *readers) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{r.uncommitted, r.age, r.pending, r.retention, r.omitted} {
		out <- d
	}
}

// collect exports the consumers of the queues' topics.
func (r *readers) collect(out chan<- prometheus.Metric, queues []*catalog.Queue) {
	r.mu.Lock()
	topics := maps.Clone(r.topics)
	r.mu.Unlock()

	omitted := 0
	exported := map[string]bool{} // by path, because a queue can outlive its topic
	for _, q := range queues {
		sample := topics[topicKeyOf(q)]
		if exported[q.Topic] || len(sample.readers)+sample.omitted == 0 {
			continue
		}
		exported[q.Topic] = true
		omitted += sample.omitted

		for _, c := range sample.readers {
			if time.Since(c.measured) >= depthMaxAge {
				continue
			}
			gauge := func(d *prometheus.Desc, value float64, labels ...string) {
				out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{q.Topic, c.Name}, labels...)...)
			}
			gauge(r.uncommitted, float64(c.lag.Uncommitted))
			gauge(r.age, c.lag.Age.Seconds())
			for _, p := range c.pending[:min(len(c.pending), partitionsPerReader)] {
				gauge(r.pending, float64(p.committed), strconv.FormatInt(p.id, 10))
			}
			if !c.Important && c.Kept > 0 {
				gauge(r.retention, c.Kept.Seconds())
			}
		}
	}
	out <- prometheus.MustNewConstMetric(r.omitted, prometheus.GaugeValue, float64(omitted))
}

// refresh measures the consumers of the queues' topics that are due, and forgets all other topics. If a topic keeps
// failing, only the first failure returns an error.
func (r *readers) refresh(ctx context.Context, queues []*catalog.Queue) error {
	began := time.Now()
	var g errgroup.Group
	g.SetLimit(refreshWorkers)
	for _, q := range r.due(queues) {
		if ctx.Err() != nil || time.Since(began) >= readersBudget {
			break
		}
		g.Go(func() error { return r.refreshTopic(ctx, q) })
	}
	return g.Wait()
}

// due returns one queue of each topic that needs a refresh, the stalest first.
func (r *readers) due(queues []*catalog.Queue) (due []*catalog.Queue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	topics := make(map[topicKey]topicSample)
	for _, q := range queues {
		key := topicKeyOf(q)
		if _, listed := topics[key]; listed {
			continue
		}
		topics[key] = r.topics[key]
		if age := time.Since(topics[key].tried); age >= r.idleInterval || (age >= readersInterval && len(topics[key].readers) > 0) {
			due = append(due, q)
		}
	}
	r.topics = topics

	slices.SortStableFunc(due, func(a, b *catalog.Queue) int { return topics[topicKeyOf(a)].tried.Compare(topics[topicKeyOf(b)].tried) })
	return due
}

func (r *readers) refreshTopic(ctx context.Context, q *catalog.Queue) error {
	ctx, cancel := context.WithTimeout(ctx, readersBudget)
	defer cancel()

	var list []reader
	consumers, err := r.broker.TopicConsumers(ctx, q)
	if err == nil {
		consumers = slices.DeleteFunc(consumers, func(c broker.TopicConsumer) bool {
			return !r.broker.Catalog.IsReader(q.Topic, c.Described)
		})
		list = r.admit(topicKeyOf(q), consumers)
		err = r.measure(ctx, q, list)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	sample := r.topics[topicKeyOf(q)]
	isNews := err != nil && !sample.failing && !errors.Is(err, catalog.ErrNotFound)
	if list != nil || errors.Is(err, catalog.ErrNotFound) {
		sample.readers = list
	}
	sample.tried = time.Now()
	sample.failing = err != nil
	r.topics[topicKeyOf(q)] = sample
	if isNews {
		return fmt.Errorf("the consumers of %s: %w", q.Topic, err)
	}
	return nil
}

// measure updates the lag of each reader that it can measure.
func (r *readers) measure(ctx context.Context, q *catalog.Queue, list []reader) error {
	var all errgroup.Group
	for i := range list {
		c := &list[i]
		all.Go(func() error {
			lag, err := r.broker.Catalog.Lag(ctx, q, c.Name)
			if err != nil {
				return err
			}

			now := time.Now()
			if now.Sub(c.measured) >= depthMaxAge {
				c.followed = now
			}
			c.measured = now
			c.lag = lag
			c.pending = pendingPartitions(&lag, c.pending, c.measured)
			return nil
		})
	}
	return all.Wait()
}

// admit makes as many consumers a topic's readers as the limits allow, and returns a copy of those readers.
func (r *readers) admit(key topicKey, consumers []broker.TopicConsumer) []reader {
	r.mu.Lock()
	defer r.mu.Unlock()
	sample := r.topics[key]
	room := r.limit + len(sample.readers)
	if len(consumers) > 0 { // Most topics have no reader.
		for _, other := range r.topics {
			room -= len(other.readers)
		}
	}

	var list []reader
	for _, c := range consumers[:min(len(consumers), room, readersPerTopic)] {
		var next reader
		if i := slices.IndexFunc(sample.readers, func(known reader) bool { return known.Name == c.Name }); i >= 0 {
			next = sample.readers[i]
		}
		next.TopicConsumer = c
		list = append(list, next)
	}
	sample.readers = list
	sample.omitted = len(consumers) - len(list)
	r.topics[key] = sample
	return slices.Clone(list)
}
