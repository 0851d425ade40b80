package fanout

import (
	"context"
	"time"

	"sqsgate/partition"
)

// A new owner cannot know how far the previous one had written, so every publication that is waiting begins in
// doubt. This file ends that doubt, and decides when the time in a cursor's checkpoint may advance. The next
// owner searches the queue from that time on.

const (
	// A worker that is still in doubt after doubtPatience asks its queues how far they have been written. It
	// waits for doubtTimeout, and asks again after doubtInterval.
	doubtPatience, doubtTimeout, doubtInterval = 2 * time.Second, 2 * time.Second, 15 * time.Second
)

// doubt paces the calls of narrowDoubt.
type doubt struct {
	due      time.Time // zero until the first attempt
	narrowed bool
}

// narrowDoubt lowers tried to what the queue and the dead-letter queue hold. That opens all of their lanes, so
// it is done once, and only for a backlog that takes a while.
func (w *worker) narrowDoubt(ctx context.Context, offset int64) {
	now := time.Now()
	if w.doubt.due.IsZero() {
		w.doubt.due = now.Add(doubtPatience)
	}
	inherited := offset < w.dispatcher.tried && !w.doubt.narrowed
	if !inherited || w.failing != "" || now.Before(w.doubt.due) {
		return
	}
	w.doubt.due = now.Add(doubtInterval)
	highest, err := w.highest(ctx, offset)
	if err == nil { // otherwise the doubt stays, which costs only reads
		w.doubt.narrowed = true
		w.tried = min(w.tried, highest)
	}
}

// highest returns an offset from which neither queue has a publication. It is only valid from the given offset on.
func (w *worker) highest(ctx context.Context, offset int64) (highest int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, doubtTimeout)
	defer cancel()
	from := partition.Numbered{Number: offset + 1, Since: max(w.since, w.oldest.Load())}
	for _, name := range []string{w.settings.Queue, w.settings.DeadLetters} {
		if name == "" {
			continue
		}
		queue, err := w.lookUp(ctx, name)
		if err != nil {
			return 0, err
		}
		if queue == nil {
			continue
		}
		mark, err := w.writer.open(queue.Topic).Highest(ctx, from)
		if err != nil && !holdsNoCopy(err) {
			return 0, err
		}
		highest = max(highest, mark)
	}
	return highest, nil
}

// leads reports whether no publication from an offset on has been written yet, after a write through the given
// lanes. If they skipped a record, a replaced owner may still be writing further ahead.
func (w *worker) leads(offset int64, lanes *partition.Lanes) bool {
	return offset >= w.tried && lanes.Stored() == w.records
}
