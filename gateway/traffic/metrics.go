package traffic

import (
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Collector is a prometheus.Collector of the totals in a Table. Once a queue is exported, it stays exported until
// it is deleted, because no rate can be computed from a counter with gaps.
type Collector struct {
	table     *Table
	maxQueues int
	filter    *regexp.Regexp

	counters []counter
	omitted  *prometheus.Desc

	mu     sync.Mutex
	placed map[string]*queue // the exported queues, by name
}

type counter struct {
	desc  *prometheus.Desc
	value func(*Counts) int64
}

// NewCollector returns a Collector of up to maxQueues queues. filter selects them by name, and nil selects all.
func NewCollector(table *Table, maxQueues int, filter *regexp.Regexp) *Collector {
	c := &Collector{table: table, maxQueues: maxQueues, filter: filter, placed: make(map[string]*queue)}
	add := func(name, help string, value func(*Counts) int64) {
		c.counters = append(c.counters, counter{prometheus.NewDesc(name, help, []string{"queue"}, nil), value})
	}

	add("sqsgate_queue_sent_messages_total", "Messages whose send was confirmed to the client, including duplicates that a FIFO queue drops.",
		func(n *Counts) int64 { return n.Sent })
	add("sqsgate_queue_deduplicated_messages_total", "Sent messages that a FIFO queue has dropped as duplicates, including retries of stored messages. The queue's owner counts them.",
		func(n *Counts) int64 { return n.Deduplicated })
	add("sqsgate_queue_sent_bytes_total", "Bytes of the bodies and attributes of the sent messages.",
		func(n *Counts) int64 { return n.SentBytes })
	add("sqsgate_queue_received_messages_total", "Messages that receives have returned, including redeliveries.",
		func(n *Counts) int64 { return n.Received })
	add("sqsgate_queue_redelivered_messages_total",
		"Received messages that the queue had delivered before, unless a client has undone each earlier receive, "+
			"as an uncounted pause does. See docs/troubleshooting.md#messages-arrive-twice.",
		func(n *Counts) int64 { return n.Redelivered })
	add("sqsgate_queue_empty_receives_total", "Receives that have returned no message.",
		func(n *Counts) int64 { return n.EmptyReceives })
	add("sqsgate_queue_deleted_messages_total", "Deletes that were confirmed to the client, including repeated ones.",
		func(n *Counts) int64 { return n.Deleted })
	add("sqsgate_queue_expired_handles_total", "Deletes and visibility changes that a FIFO queue has rejected because their receipt handle had expired.",
		func(n *Counts) int64 { return n.ExpiredHandles })

	c.omitted = prometheus.NewDesc("sqsgate_queue_traffic_omitted", "Queues whose traffic at this gateway is not exported because of metrics.max_queues.", nil, nil)
	return c
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range c.counters {
		out <- m.desc
	}
	out <- c.omitted
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	placed, omitted := c.assignPlaces()
	for name, q := range placed {
		totals := q.totals()
		for _, m := range c.counters {
			out <- prometheus.MustNewConstMetric(m.desc, prometheus.CounterValue, float64(m.value(&totals)), name)
		}
	}
	out <- prometheus.MustNewConstMetric(c.omitted, prometheus.GaugeValue, float64(omitted))
}

// assignPlaces chooses which queues export metrics, up to maxQueues. Exported queues stay until they are deleted, and
// others are added in name order. It also returns how many queues match the filter but do not fit.
func (c *Collector) assignPlaces() (placed map[string]*queue, omitted int) {
	c.mu.Lock()
	defer c.mu.Unlock()

	selected := make(map[string]*queue)
	for key, q := range c.table.all {
		matches := c.filter == nil || c.filter.MatchString(key.Name)
		if matches && hasMetrics(q.totals()) {
			selected[key.Name] = q
		}
	}
	maps.DeleteFunc(c.placed, func(name string, q *queue) bool { return selected[name] != q })

	if len(c.placed) < min(c.maxQueues, len(selected)) {
		for _, name := range slices.Sorted(maps.Keys(selected)) {
			if len(c.placed) == c.maxQueues {
				break
			}
			c.placed[name] = selected[name]
		}
	}
	return maps.Clone(c.placed), len(selected) - len(c.placed)
}

// hasMetrics reports whether any exported counter is above 0. It ignores Stored, which has no metric, so that a queue
// with nothing to show does not count toward the limit on exported queues.
func hasMetrics(totals Counts) bool {
	totals.Stored = 0
	return totals != Counts{}
}
