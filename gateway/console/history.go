package console

import (
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
)

const (
	// A queue's chart covers chartSpan, with one point per sampleInterval and one per partition split. With at most
	// maxCharts charts, all points take about 12 MiB.
	chartSpan      = time.Hour
	sampleInterval = 10 * time.Second
	maxCharts      = 500
	// Rates are computed between samples that are at least minRateSpan and at most maxRateSpan apart.
	minRateSpan = 2 * time.Second
	maxRateSpan = 3 * time.Minute
)

// sample is the depth of a queue and the totals of its sends at one time.
type sample struct {
	at      int64 // ms since 1970
	written int64 // consumer.Depth.Written
	// The counts are capped at the largest uint32. oldest is the age of the oldest message in seconds.
	visible, inFlight, delayed, oldest uint32

	// sendsOnly means that the sample has only send statistics, and no message counts.
	sendsOnly bool

	accepted     uint32  // running total of accepted messages; wraps around
	rejected     uint32  // running total of rejected messages; wraps around
	active       uint32  // partitions; 0 if unknown
	atWriteSpeed float32 // the messages per second that a partition's write speed allows; 0 if unknown
}

func sampleOf(d consumer.Depth, now time.Time) sample {
	small := func(n int64) uint32 { return uint32(min(max(n, 0), 1<<32-1)) }
	return sample{
		at: now.UnixMilli(), written: d.Written,
		visible: small(d.Visible), inFlight: small(d.InFlight), delayed: small(d.Delayed), oldest: small(int64(d.Age(now).Seconds())),
	}
}

func (s sample) total() int64 { return int64(s.visible) + int64(s.inFlight) + int64(s.delayed) }

func (s sample) since(earlier sample) time.Duration {
	return time.Duration(s.at-earlier.at) * time.Millisecond
}

// rates is how many messages per second entered and left a queue.
type rates struct{ In, Out float64 }

// ratesBetween returns false if the samples are too far apart to say when messages came and went.
func ratesBetween(from, to sample) (rates, bool) {
	span := to.since(from)
	in := to.written - from.written
	out := in - (to.total() - from.total())
	if from.at == 0 || span <= 0 || in < 0 {
		return rates{}, false
	}
	if changed := in != 0 || out != 0; changed && span > maxRateSpan {
		return rates{}, false
	}
	return rates{float64(in) / span.Seconds(), float64(max(out, 0)) / span.Seconds()}, true
}

// queueStats is what is known of a queue's depth. The zero value means that it has not been counted.
type queueStats struct {
	Counted, HasRates          bool
	Visible, InFlight, Delayed int64
	Oldest                     float64 // seconds
	rates
	LastError string // why the latest count failed
}

// queueKey distinguishes a queue from an earlier one of the same name.
type queueKey struct {
	name        string
	incarnation uint64
}

func keyOfQueue(q *catalog.Queue) queueKey { return queueKey{q.Name, q.Incarnation} }

// record holds the latest statistics of a queue.
type record struct {
	queueStats
	latest, base  sample    // base is the sample from which the next rates are computed
	tried         time.Time // when the latest count began
	load          catalog.TopicLoad
	described     time.Time // when the latest TopicLoad call began
	heldBackSince time.Time // when throttling began; zero unless the latest sampling round saw throttling
	growth        growth
}

type chart struct {
	points []sample
	// used is when the queue was last in use, and viewed when its page was last shown.
	used, viewed time.Time
}

// history keeps the latest statistics of every sampled queue, and time series for at most maxCharts queues.
type history struct {
	serverTime func() time.Time // the clock for sample times and message ages

	mu      sync.Mutex
	records map[queueKey]*record
	charts  map[queueKey]*chart
}

func newHistory(serverTime func() time.Time) *history {
	return &history{serverTime: serverTime, records: map[queueKey]*record{}, charts: map[queueKey]*chart{}}
}

// record returns a queue's record, and creates it if necessary. h.mu is held.
func (h *history) record(key queueKey) *record {
	r := h.records[key]
	if r == nil {
		r = new(record)
		h.records[key] = r
	}
	return r
}

// recorded returns a copy of a queue's record, or the zero value. The caller must not use its growth, which h.mu guards.
func (h *history) recorded(key queueKey) record {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.records[key]; r != nil {
		return *r
	}
	return record{}
}

// claim reports whether a queue's message counts are due for a refresh. If so, it returns false to other callers for maxAge.
func (h *history) claim(key queueKey, maxAge time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(key)
	if time.Since(r.tried) < maxAge {
		return false
	}
	r.tried = time.Now()
	return true
}

// add records a queue's message counts, or the error from fetching them.
func (h *history) add(key queueKey, d consumer.Depth, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(key)
	if err != nil {
		r.queueStats = queueStats{LastError: err.Error()}
		return
	}
	s := sampleOf(d, h.serverTime())
	r.growth.fill(&s)
	r.latest = s
	r.Counted = true
	r.LastError = ""
	r.Visible = d.Visible
	r.InFlight = d.InFlight
	r.Delayed = d.Delayed
	r.Oldest = float64(s.oldest)
	if s.since(r.base) >= minRateSpan {
		r.rates, r.HasRates = ratesBetween(r.base, s)
		r.base = s
	}
	if c := h.charts[key]; c != nil {
		c.add(s)
	}
}

// isDueAfter reports whether a sample should become the next point of a chart.
func (s sample) isDueAfter(last sample) bool {
	if s.active > last.active { // Add a point early, so that the capacity line rises at the split's marker.
		return s.since(last) >= minRateSpan
	}
	return s.since(last) >= sampleInterval*9/10 // Counts vary in duration, so a point may come a little early.
}

func (c *chart) add(s sample) {
	if n := len(c.points); n > 0 && !s.isDueAfter(c.points[n-1]) {
		return
	}
	c.points = append(slices.DeleteFunc(c.points, func(p sample) bool { return s.since(p) > chartSpan }), s)
}

func (h *history) stats(key queueKey) queueStats { return h.recorded(key).queueStats }

// view records that a queue's page was shown, and creates its chart, evicting the least recently viewed chart if necessary.
func (h *history) view(key queueKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.charts[key] == nil {
		if len(h.charts) >= maxCharts {
			victim, viewed := queueKey{}, time.Now()
			for other, c := range h.charts {
				if !c.viewed.After(viewed) {
					victim, viewed = other, c.viewed
				}
			}
			delete(h.charts, victim)
		}
		h.charts[key] = new(chart)
	}
	h.charts[key].viewed = time.Now()
}

// follows reports whether a queue should be sampled now. A queue in use gets a chart if there is room.
func (h *history) follows(key queueKey, inUse bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.charts[key]
	if c == nil {
		if !inUse || len(h.charts) >= maxCharts {
			return false
		}
		c = new(chart)
		h.charts[key] = c
	}
	if inUse {
		c.used = time.Now()
	}
	viewed := time.Since(c.viewed) < chartSpan
	if !viewed && time.Since(c.used) >= chartSpan {
		delete(h.charts, key)
	}
	return inUse || viewed
}

// keep drops the records and charts of all queues that are not in the given set.
func (h *history) keep(exists map[queueKey]bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.records, func(key queueKey, _ *record) bool { return !exists[key] })
	maps.DeleteFunc(h.charts, func(key queueKey, _ *chart) bool { return !exists[key] })
}

// points returns the samples of the last hour, ending with the latest.
func (h *history) points(key queueKey) []sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.charts[key]
	r := h.records[key]
	if c == nil || r == nil || len(c.points) == 0 {
		return nil
	}
	points := slices.Clone(c.points)
	if r.latest.since(points[len(points)-1]) >= minRateSpan {
		points = append(points, r.latest)
	}
	return points
}
