package topics

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/catalog"
)

const (
	// shownSubscriptions bounds the subscriptions with metrics, which are taken in order of topic and queue.
	shownSubscriptions = 500
	// scrapeTimeout bounds how long a scrape counts backlogs.
	scrapeTimeout = time.Second
)

// metrics collects the metrics of the subscriptions that this gateway owns, at scrape time. It exports
// nothing if there are none.
type metrics struct {
	s                                         *Service
	publications, lag, age, troubled, omitted *prometheus.Desc
}

func newMetrics(s *Service) *metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"sns_topic", "queue"}, labels...), nil)
	}
	return &metrics{
		s: s,
		publications: desc("sqsgate_subscription_messages_total",
			"Publications that a subscription has finished, by outcome: delivered, filtered, dead_lettered, dropped.", "outcome"),
		lag:      desc("sqsgate_subscription_lag_messages", "Publications that a subscription has not finished."),
		age:      desc("sqsgate_subscription_lag_seconds", "Age of the oldest publication that a subscription has not finished, or 0."),
		troubled: desc("sqsgate_subscription_trouble", "1 if the last delivery failed and is being retried, or the lag is unknown."),
		omitted: prometheus.NewDesc("sqsgate_subscription_omitted",
			"Subscriptions without metrics because there are too many.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.publications, m.lag, m.age, m.troubled, m.omitted} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	var owned []catalog.Queue
	for _, r := range m.s.routers() {
		if q, ok := r.entry(); ok {
			owned = append(owned, q)
		}
	}
	if len(owned) == 0 {
		return
	}
	slices.SortFunc(owned, func(a, b catalog.Queue) int { return strings.Compare(a.Name, b.Name) })
	shown := owned[:min(len(owned), shownSubscriptions)]
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(len(owned)-len(shown)))
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	for i, status := range m.s.statuses(ctx, shown) {
		sub := subscriptionOf(shown[i])
		gauge := func(d *prometheus.Desc, value float64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, sub.Topic, sub.Queue)
		}
		for outcome, n := range status.Outcomes {
			out <- prometheus.MustNewConstMetric(m.publications, prometheus.CounterValue, float64(n), sub.Topic, sub.Queue, outcome)
		}
		if status.Lag != nil {
			gauge(m.lag, float64(status.Lag.Messages))
			gauge(m.age, status.Lag.Seconds)
		}
		gauge(m.troubled, float64(min(1, len(status.Trouble))))
	}
}
