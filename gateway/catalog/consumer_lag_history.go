package catalog

import (
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/internal/ydb"
)

const (
	// historyLife is how long the history of a consumer is kept after its lag was last asked for.
	historyLife = time.Hour
	// The ends of a partition are remembered at intervals of 1/historySteps of its backlog's age, but at least minHistoryStep.
	// That is the error of an estimated age, and limits the backlog of a week to about 100 ends.
	historySteps   = 8
	minHistoryStep = 5 * time.Second
)

// pastEnd is an end offset that a partition has had. No message below it was written after reachedBy.
type pastEnd struct {
	offset    int64
	reachedBy time.Time
	written   bool // reachedBy is the time of a write, not that of a tablet's restart
}

type historyKey struct{ topic, topicCreated, consumer string }

// endHistory remembers when partitions reached the offsets that their consumers have yet to commit. The zero value is
// ready for use.
type endHistory struct {
	mu        sync.Mutex
	consumers map[historyKey]consumerHistory
}

type consumerHistory struct {
	ends map[int64][]pastEnd // by partition, in ascending order; replaced, never changed
	used time.Time
}

// add records the description of a consumer. It returns the known ends within each partition's backlog, of which the last
// is the present one.
func (h *endHistory) add(key historyKey, d *ydb.Description, now time.Time) map[int64][]pastEnd {
	h.mu.Lock()
	defer h.mu.Unlock()

	known, found := h.consumers[key]
	if h.consumers == nil {
		h.consumers = make(map[historyKey]consumerHistory)
	}
	if !found {
		maps.DeleteFunc(h.consumers, func(_ historyKey, c consumerHistory) bool { return now.Sub(c.used) > historyLife })
	}

	ends := make(map[int64][]pastEnd)
	for i := range d.Partitions {
		if p := &d.Partitions[i]; p.End > max(p.Committed, p.Start) {
			ends[p.ID] = withPresentEnd(known.ends[p.ID], p, d.ReadFrom, now)
		}
	}
	h.consumers[key] = consumerHistory{ends, now}
	return ends
}

// withPresentEnd returns those of the earlier ends that are still useful, followed by the partition's present end.
func withPresentEnd(earlier []pastEnd, p *ydb.Partition, readFrom, now time.Time) []pastEnd {
	ends := slices.DeleteFunc(slices.Clone(earlier), func(e pastEnd) bool { return e.offset <= max(p.Committed, p.Start) || e.offset > p.End })
	last := len(ends) - 1
	if last >= 0 && ends[last].offset == p.End {
		return ends
	}

	present := pastEnd{offset: p.End, reachedBy: now, written: p.BytesLastDay > 0}
	if !p.LastWrite.IsZero() && p.LastWrite.Before(now) {
		present.reachedBy = p.LastWrite
	}

	// The latest end is replaced until it is a step away from the one before, unless the skipped messages end there.
	if last > 0 {
		step := max(minHistoryStep, now.Sub(ends[0].reachedBy)/historySteps)
		endsSkipped := ends[last].reachedBy.Before(readFrom) && !present.reachedBy.Before(readFrom)
		if ends[last].reachedBy.Sub(ends[last-1].reachedBy) < step && !endsSkipped {
			ends = ends[:last]
		}
	}
	return append(ends, present)
}
