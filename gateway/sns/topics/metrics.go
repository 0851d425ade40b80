package topics

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/sns/entry"
)

const (
	// shownSubscriptions limits how many subscriptions export metrics. The first ones by topic and queue name are chosen.
	shownSubscriptions = 500
	// scrapeTimeout bounds how long a scrape counts backlogs.
	scrapeTimeout = time.Second
)

// metrics collects the metrics of the subscriptions that this gateway owns, at scrape time. It exports
// nothing if there are none.
type metrics struct {
	s                                                *Service
	publications, lag, age, failing, omitted, memory *prometheus.Desc
}

func newMetrics(s *Service) *metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"sns_topic", "queue"}, labels...), nil)
	}
	return &metrics{
		s: s,
		publications: desc("sqsgate_subscription_messages_total",
			"SNS messages that a subscription has processed, by outcome: delivered, filtered, dead_lettered, dropped, expired. Alert on the last three.", "outcome"),
		lag:     desc("sqsgate_subscription_lag_messages", "SNS messages that a subscription has not processed yet."),
		age:     desc("sqsgate_subscription_lag_seconds", "Age of the oldest SNS message that a subscription has not processed yet, or 0. Alert long before it reaches the retention period."),
		failing: desc("sqsgate_subscription_trouble", "1 if the last delivery failed and is being retried, or the lag is unknown."),
		omitted: prometheus.NewDesc("sqsgate_subscription_omitted",
			"Subscriptions without metrics because there are more than 500.", nil, nil),
		memory: prometheus.NewDesc("sqsgate_subscription_delivery_bytes",
			"Memory of the deliveries in progress. Compare with limits.delivery_bytes.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.publications, m.lag, m.age, m.failing, m.omitted, m.memory} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	owned := m.s.owned()
	if len(owned) == 0 {
		return
	}
	shown := owned[:min(len(owned), shownSubscriptions)]
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(len(owned)-len(shown)))
	out <- prometheus.MustNewConstMetric(m.memory, prometheus.GaugeValue, float64(m.s.DeliveryBytes()))
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	byTopic := make(map[string][]catalog.Queue)
	for _, q := range shown {
		topic := subscriptionOf(q).Topic
		byTopic[topic] = append(byTopic[topic], q)
	}
	concurrently(slices.Collect(maps.Keys(byTopic)), countsAtOnce, func(_ int, topic string) {
		report := func() (*Report, error) { return m.s.Report(ctx, entry.Topic(topic), fanout.AllSubscriptions), nil }
		for _, status := range m.s.statuses(ctx, byTopic[topic], report) {
			m.collect(out, topic, &status)
		}
	})
}

func (m *metrics) collect(out chan<- prometheus.Metric, topic string, status *Status) {
	gauge := func(d *prometheus.Desc, value float64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, topic, status.Queue)
	}
	for outcome, n := range status.Outcomes {
		out <- prometheus.MustNewConstMetric(m.publications, prometheus.CounterValue, float64(n), topic, status.Queue, outcome)
	}
	if status.Lag != nil {
		gauge(m.lag, float64(status.Lag.Messages))
		gauge(m.age, status.Lag.Seconds)
	}
	gauge(m.failing, float64(min(1, len(status.LastError))))
}

// DeliveryBytes returns the memory that the deliveries of this gateway hold.
func (s *Service) DeliveryBytes() int64 { return s.budget.Used() }

// owned returns the subscriptions that this gateway delivers, in order of topic and queue.
func (s *Service) owned() []catalog.Queue {
	routers := s.routers()
	return slices.DeleteFunc(s.entries.List(entry.Subscriptions, "", math.MaxInt), func(q catalog.Queue) bool {
		sub := subscriptionOf(q)
		if _, isCursor := s.CursorOf(sub.Topic, sub.Queue); !isCursor {
			return routers[q.Incarnation] == nil
		}
		topic, _, ok := s.entries.Cached(entry.Topic(sub.Topic))
		return !ok || !s.owns(&topic)
	})
}
