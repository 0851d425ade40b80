package consumer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/internal/repeats"
	"sqsgate/internal/ydb"
)

const (
	// toleratedSkew is how far the gateway's clock may be from the cluster's. SQS counts
	// visibility timeouts and delays in whole seconds.
	toleratedSkew = time.Second
	// skewInterval is the minimum time between two measurements.
	skewInterval = time.Minute
	// skewTimeout bounds one measurement.
	skewTimeout = 10 * time.Second
)

// clock is the time of a machine in ms. It never goes back, even relative to an earlier owner's.
type clock int64

func (c *clock) now() int64 {
	*c = max(*c, clock(time.Now().UnixMilli()))
	return int64(*c)
}

// skewMonitor compares the gateway's clock with the write times of the topic server. Visibility
// deadlines are wall-clock times that pass from one owner to the next, and delays and retention
// count from the server's write times, so they are only as exact as the clocks agree.
//
// It measures after a journal append, so an idle gateway makes no calls for it.
type skewMonitor struct {
	log    *slog.Logger
	gauge  prometheus.Gauge
	next   atomic.Int64 // when the next measurement is due, ms since the epoch
	warned repeats.Line
}

// newSkewMonitor returns nil, which never measures, unless Options.CheckClock is set.
func newSkewMonitor(opts *Options) *skewMonitor {
	gauge := promauto.With(opts.Registerer).NewGauge(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_clock_skew_seconds",
		Help: "Lower bound on how far the gateway's clock is ahead of the cluster's; negative if it is behind. Alert beyond 1 second in either direction. See docs/ydb.md#clocks.",
	})
	if !opts.CheckClock {
		return nil
	}
	return &skewMonitor{log: opts.Logger, gauge: gauge}
}

// begin is called before a journal append. It returns the current time if the append is to be
// measured, and otherwise the zero time.
func (m *skewMonitor) begin() time.Time {
	if m == nil {
		return time.Time{}
	}
	now := time.Now()
	next := m.next.Load()
	// A due time more than one interval away means that the clock was set back.
	if left := next - now.UnixMilli(); left > 0 && left <= skewInterval.Milliseconds() {
		return time.Time{}
	}
	if !m.next.CompareAndSwap(next, now.Add(skewInterval).UnixMilli()) {
		return time.Time{}
	}
	return now
}

// measure reads the last write time of a journal partition that has acknowledged an append sent at
// the given time. That write happened between then and the response, so a write time outside this
// interval proves a skew, however slow the cluster is.
func (m *skewMonitor) measure(ctx context.Context, r *topicClient, partition int64, sent time.Time) {
	ctx, cancel := context.WithTimeout(ctx, skewTimeout)
	defer cancel()
	d, err := ydb.Describe(ctx, r.topics, ydb.DescribeRequest{Path: r.journalTopic, Stats: true})
	if err != nil {
		return // requests report an outage; the next measurement follows in a minute
	}
	described := d.Partition(r.journalPartition(partition))
	if described == nil || described.LastWrite.IsZero() {
		return // the server did not report it
	}
	written := described.LastWrite
	skew := (max(sent.Sub(written), 0) + min(time.Since(written), 0)).Truncate(time.Millisecond)
	m.gauge.Set(skew.Seconds())
	if skew.Abs() <= toleratedSkew {
		if m.warned.Reset() {
			m.log.Info("clock agrees with the cluster again")
		}
	} else if m.warned.Due() {
		m.log.Warn("clock differs from the cluster's; visibility timeouts, delays and retention are off by the difference",
			slog.Duration("ahead_by", skew), slog.Duration("tolerated", toleratedSkew))
	}
}
