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

// relevance says whether a consumer needs the messages below an end offset, or its start time hides them.
type relevance int

const (
	// undecided means that there is no sign of either. The messages count as a backlog.
	undecided relevance = iota
	// seemsSkipped means that the start time seems to hide all of the messages. A later read can disprove that.
	seemsSkipped
	// needed means that the start time does not hide all of them. That is final.
	needed
)

// pastEnd is an end offset that a partition has had.
type pastEnd struct {
	offset int64
	// reachedBy is the time of the last write below offset, or a later one. After transactions, it can be earlier.
	reachedBy time.Time
	relevance relevance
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
	// readFrom is the consumer's start time, to which the ends refer.
	readFrom time.Time
	used     time.Time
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

	if !known.readFrom.Equal(d.ReadFrom) {
		known.ends = nil
	}
	ends := make(map[int64][]pastEnd)
	for i := range d.Partitions {
		if p := &d.Partitions[i]; p.End > p.FirstUncommitted() {
			ends[p.ID] = withPresentEnd(known.ends[p.ID], p, d.ReadFrom, now)
		}
	}
	h.consumers[key] = consumerHistory{ends, d.ReadFrom, now}
	return ends
}

// withPresentEnd returns those of the earlier ends that are still useful, followed by the partition's present end.
func withPresentEnd(earlier []pastEnd, p *ydb.Partition, readFrom, now time.Time) []pastEnd {
	ends := slices.DeleteFunc(slices.Clone(earlier), func(e pastEnd) bool { return e.offset <= p.FirstUncommitted() || e.offset > p.End })

	// A connected reader that has not committed would have been sent a message, if there were one that it needs. A day
	// without traffic looks the same, unless the message is remembered.
	hasAsked := p.Committed <= p.Start && p.Reader != "" && !readFrom.IsZero() && (p.Read >= p.End || p.BytesLastDay == 0)

	last := len(ends) - 1
	if last >= 0 && ends[last].offset == p.End {
		switch {
		case p.WasRead:
			ends[last].relevance = needed
		case hasAsked && ends[last].relevance == undecided:
			ends[last].relevance = seemsSkipped
		}
		return ends
	}

	present := pastEnd{offset: p.End, reachedBy: p.NewestWrite(now)}
	wroteSince := p.BytesLastDay > 0 && !p.LastWrite.Before(readFrom) // Without bytes, that can be the time of a restart.
	hasGrown := last >= 0 && now.After(readFrom)                      // Nothing else may show a transaction.
	switch {
	case p.WasRead, wroteSince, hasGrown:
		present.relevance = needed
	case present.reachedBy.Before(readFrom), hasAsked:
		present.relevance = seemsSkipped
	}

	// The latest end is replaced until it is a step away from the one before, unless the skipped messages end there.
	if last > 0 {
		step := max(minHistoryStep, now.Sub(ends[0].reachedBy)/historySteps)
		endsSkipped := ends[last].relevance == seemsSkipped && present.relevance != seemsSkipped
		if ends[last].reachedBy.Sub(ends[last-1].reachedBy) < step && !endsSkipped {
			ends = ends[:last]
		}
	}
	return append(ends, present)
}
