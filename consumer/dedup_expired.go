package consumer

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// These bound the search for the first of a series of messages with one ID. A step reads up to five minutes of the log.
const (
	maxSearchSteps = 4
	maxSearchTime  = 5 * time.Second
)

// loggedID is a message of the log with the ID that is searched for.
type loggedID struct {
	position
	at      int64 // write time, ms
	checked codec.Checked
}

// repeatsExpiredID reports whether the owner of a message will drop it, as the duplicate of one that has left the
// window. If the series of copies is too long to tell, it reports true, so that no send is lost. The error is ErrUnavailable.
func (w *window) repeatsExpiredID(ctx context.Context, key lease.Hash, at position) (bool, error) {
	m, err := w.client.random(at.partition).At(ctx, at.offset)
	if err != nil {
		return false, fmt.Errorf("%w: reading the earlier message with this deduplication ID: %s", ErrUnavailable, err.Error())
	}
	if m == nil || m.Offset != at.offset {
		return false, nil
	}
	id := loggedID{at, m.WriteTime, checkedOf(m)}
	// A send is a duplicate of any copy that has not expired, so this read covers only as much time as the message is old.
	expired, err := w.copiesBefore(ctx, key, id, time.Now().Add(-deduplicationWindow).UnixMilli())
	if err != nil {
		return false, fmt.Errorf("%w: reading expired deduplication IDs: %s", ErrUnavailable, err.Error())
	}
	return len(expired) > 0 && !w.countsInSeries(ctx, key, id), nil
}

// countsInSeries reports whether a message is no duplicate, although it follows copies. It reports false if it cannot tell.
func (w *window) countsInSeries(ctx context.Context, key lease.Hash, id loggedID) bool {
	ctx, cancel := context.WithTimeout(ctx, maxSearchTime)
	defer cancel()
	series := []loggedID{id}
	for range maxSearchSteps {
		earlier, err := w.copiesBefore(ctx, key, series[0], math.MaxInt64)
		if err != nil {
			return false
		}
		if len(earlier) == 0 {
			return lastCounted(series).position == id.position
		}
		if oldest := earlier[0]; oldest.partition != id.partition && !marksMatter(oldest.at) {
			return false // The window may lack the purge mark of that ancestor.
		}
		series = append(earlier, series...)
	}
	return false
}

// lastCounted returns the last message of a series that is no duplicate, given that the first is none.
func lastCounted(series []loggedID) loggedID {
	counted := series[0]
	for _, id := range series[1:] {
		if id.at-counted.at >= deduplicationWindow.Milliseconds() {
			counted = id
		}
	}
	return counted
}

// copiesBefore returns the messages with an ID that were written in the five minutes before one with that ID, in order.
// It omits those that were stored after until, in ms, even if a transaction has given them an earlier write time.
func (w *window) copiesBefore(ctx context.Context, key lease.Hash, id loggedID, until int64) (copies []loggedID, err error) {
	since := id.at - deduplicationWindow.Milliseconds() + 1
	var headers headerReader
	for _, s := range w.spansBefore(id.position, id.checked) {
		err := w.readSpan(ctx, s, since, func(m *ydb.Message) bool {
			if m.WriteTime > until {
				return false
			}
			if headers.deduplicationKey(w.rules, m) == key {
				copies = append(copies, loggedID{position{s.partition, m.Offset}, m.WriteTime, checkedOf(m)})
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return copies, nil
}

// spansBefore returns the messages in front of a position that are not purged, and that its sender had not checked.
func (w *window) spansBefore(at position, checked codec.Checked) (spans []span) {
	lineage := append(w.assignment.ancestors(at.partition), at.partition)
	slices.Sort(lineage)
	for _, id := range lineage {
		if checked.Valid && id < checked.Partition {
			continue
		}
		s := span{partition: id, from: w.markOf(id), to: coveredToEnd}
		if checked.Valid && id == checked.Partition {
			s.from = max(s.from, checked.Offset)
		}
		if id == at.partition {
			s.to = at.offset
		}
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	return spans
}
