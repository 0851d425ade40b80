package consumer

import (
	"context"
	"fmt"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// maxSearchSteps bounds the search for the first of a series of messages with one ID. A step reads up to five minutes of the log.
const maxSearchSteps = 4

// loggedID is a message of the log with the ID that is searched for.
type loggedID struct {
	position
	at      int64 // write time, ms
	checked codec.Checked
}

// windowStart returns the write time from which an earlier message with the ID can make this one a duplicate.
func (id loggedID) windowStart() int64 { return id.at - deduplicationWindow.Milliseconds() + 1 }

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
	series := []loggedID{{at, m.WriteTime, checkedOf(m)}}
	suspected, err := w.mayRepeat(ctx, key, series[0])
	if err != nil {
		return false, expiredIDsError(err)
	}
	if !suspected {
		return false, nil
	}
	for range maxSearchSteps {
		earlier, err := w.copiesBefore(ctx, key, series[0])
		if err != nil {
			return false, expiredIDsError(err)
		}
		if len(earlier) == 0 {
			return lastCounted(series).position != at, nil
		}
		if oldest := earlier[0]; oldest.partition != at.partition && !marksMatter(oldest.at) {
			break // The window may lack the purge mark of that ancestor.
		}
		series = append(earlier, series...)
	}
	return true, nil
}

func expiredIDsError(err error) error {
	return fmt.Errorf("%w: reading expired deduplication IDs: %s", ErrUnavailable, err.Error())
}

// mayRepeat reports whether copiesBefore may find a copy. It rules that out for most messages that no sender has checked.
func (w *window) mayRepeat(ctx context.Context, key lease.Hash, id loggedID) (bool, error) {
	if id.checked.Valid {
		return true, nil // Little lies in front of it that its sender had not checked.
	}
	for _, s := range w.spansBefore(id.position, id.checked) {
		if found, err := w.mayHaveCopy(ctx, key, s, id.windowStart()); err != nil || found {
			return found, err
		}
	}
	return false, nil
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
func (w *window) copiesBefore(ctx context.Context, key lease.Hash, id loggedID) (copies []loggedID, err error) {
	since := id.windowStart()
	var headers headerReader
	for _, s := range w.spansBefore(id.position, id.checked) {
		err := w.readSpan(ctx, s, since, func(m *ydb.Message) bool {
			if m.WriteTime >= since && headers.deduplicationKey(w.rules, m) == key {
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
