package depth

import (
	"context"
	"slices"
	"time"

	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

const (
	// stallTime is how long the alert SqsgateReaderStalled lets the offset of a pendingPartition stay the same.
	stallTime = 11 * time.Minute
	// noticeableStandstill is longer than the time between the commits of a healthy reader that has a backlog.
	noticeableStandstill = 15 * time.Second
	// watchedReaders limits the readers of all topics in a Watch.
	watchedReaders = 10_000
)

// Watch measures the Topic API readers of topics as Metrics does, and applies the alert's rule itself. It reads no message
// and asks no other gateway. It is safe for concurrent use.
type Watch struct{ readers *readers }

// Reader is the latest measurement of a Topic API reader.
type Reader struct {
	Name string
	catalog.Lag
	// Stuck is a partition with a backlog for which the reader is not connected, or commits nothing. It is nil if there is none.
	Stuck *catalog.PartitionLag
	// Standstills holds, by partition, for how long the measurements have shown the same committed offset. It omits the
	// partitions that have no backlog, or whose backlog waits for another partition's.
	Standstills map[int64]time.Duration
	// Halted is the partition with the longest noticeable standstill whose session is not catching up elsewhere, or nil.
	// It is known long before Stuck, but a slow handler can cause it too.
	Halted *catalog.PartitionLag
}

// NeedsAttention reports whether the reader is stuck in a partition.
func (r Reader) NeedsAttention() bool { return r.Stuck != nil }

// NewWatch returns a Watch that knows no reader yet. It looks for a topic's first reader once a minute.
func NewWatch(b *broker.Broker) *Watch {
	w := &Watch{newReaders(b, watchedReaders)}
	w.readers.idleInterval = time.Minute
	return w
}

// Refresh measures the readers of the queues' topics that are due, and forgets all other topics.
func (w *Watch) Refresh(ctx context.Context, queues []*catalog.Queue) {
	_ = w.readers.refresh(ctx, queues) // Of omits the readers that cannot be measured.
}

// RefreshTopic measures the readers of a queue's topic, unless that was tried within maxAge.
func (w *Watch) RefreshTopic(ctx context.Context, q *catalog.Queue, maxAge time.Duration) {
	if time.Since(w.sample(q).tried) >= maxAge {
		_ = w.readers.refreshTopic(ctx, q) // as in Refresh
	}
}

func (w *Watch) sample(q *catalog.Queue) topicSample {
	w.readers.mu.Lock()
	defer w.readers.mu.Unlock()
	return w.readers.topics[topicKeyOf(q)]
}

// Of returns the recently measured readers of a queue's topic, in order of name. It does no I/O.
func (w *Watch) Of(q *catalog.Queue) (list []Reader) {
	for _, c := range w.sample(q).readers {
		if time.Since(c.measured) < depthMaxAge {
			list = append(list, c.shown())
		}
	}
	return list
}

func (c *reader) shown() Reader {
	r := Reader{Name: c.Name, Lag: c.lag, Stuck: c.stuck(), Standstills: make(map[int64]time.Duration)}
	for _, p := range c.pending {
		r.Standstills[p.id] = c.measured.Sub(p.since).Truncate(time.Second)
	}
	r.Halted = r.halted()
	return r
}

// halted returns Reader.Halted. A session that commits an old backlog may handle its partitions in turns, so a standstill
// in its other partitions is normal.
func (r *Reader) halted() (halted *catalog.PartitionLag) {
	catchingUp := make(map[string]bool) // by read session
	for _, p := range r.Partitions {
		standstill, isPending := r.Standstills[p.ID]
		if isPending && standstill < noticeableStandstill && p.Age >= noticeableStandstill {
			catchingUp[p.Reader] = true
		}
	}

	for i, p := range r.Partitions {
		standstill := r.Standstills[p.ID]
		isLongest := halted == nil || standstill > r.Standstills[halted.ID]
		if standstill >= noticeableStandstill && isLongest && !catchingUp[p.Reader] {
			halted = &r.Partitions[i]
		}
	}
	return halted
}

// partition returns the lag in a pendingPartition.
func (c *reader) partition(id int64) *catalog.PartitionLag {
	i := slices.IndexFunc(c.lag.Partitions, func(l catalog.PartitionLag) bool { return l.ID == id })
	return &c.lag.Partitions[i]
}

// stuck returns Reader.Stuck. YDB does not report the time of a commit. For an offset that has not been seen to change, the
// age of its message therefore stands in for the time before the measurements began.
func (c *reader) stuck() *catalog.PartitionLag {
	for _, p := range c.pending {
		unchanged := c.measured.Sub(p.since)
		if !p.since.After(c.followed) && unchanged >= readersInterval {
			unchanged = max(unchanged, p.age)
		}
		if !c.lag.HasSession || unchanged >= stallTime {
			return c.partition(p.id)
		}
	}
	return nil
}
