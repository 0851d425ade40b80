package fanout

import (
	"context"
	"time"

	"sqsgate/partition"
)

// A gateway that takes over a partition does not know how far its predecessor got after the last checkpoint. Every
// pending message is therefore "in doubt": it may already be in the queue, and checking that costs reads. This file
// reduces that cost. It narrows down which messages are in doubt, and decides when to advance the saved timestamp that
// limits how far back the queue is searched.

const (
	// After a takeover, pending messages may already have been delivered. A worker that is still busy with such messages
	// after doubtPatience asks its queues how far delivery got. The request times out after doubtTimeout, and is retried
	// after doubtInterval.
	doubtPatience, doubtTimeout, doubtInterval = 2 * time.Second, 2 * time.Second, 15 * time.Second
)

// doubt schedules the request that finds out how far delivery had got before this gateway took over (see narrowDoubt).
type doubt struct {
	due      time.Time // zero until the first attempt
	narrowed bool
}

// narrowDoubt asks the queue and the dead-letter queue for the last message delivered to them, so that later messages
// need no duplicate check. Asking opens write sessions to all their partitions, so it is done only once, and only for a
// long backlog.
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
	if err == nil { // on failure the messages still count as possibly delivered, which only costs extra reads
		w.doubt.narrowed = true
		w.tried = min(w.tried, highest)
	}
}

// highest returns the offset after the last message that was written to the queue or the dead-letter queue. The
// result is exact only if it is above the given offset. Otherwise it may be too low.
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

// leads reports whether it is certain that no message from the given offset on has been delivered yet. It is not
// certain if the last write found one of its records already stored, because the gateway that served the partition
// before may still be writing.
func (w *worker) leads(offset int64, lanes *partition.Lanes) bool {
	return offset >= w.tried && lanes.Stored() == w.records
}

// lead is a series of consecutive writes that have each skipped nothing; see worker.leads.
type lead struct {
	began int64 // a time before the first of these writes, in Unix milliseconds by the server's clock
	bytes int
}

// advanceSince is called after each successful write. It keeps the search after a split of the queue from going back as
// far as the subscription lags.
//
// A gateway that served the partition before may still be delivering. It had not stored the lead's first record when the
// lead began, so it can then have written only parts of one batch. Once the lead is as large as any batch, the later
// messages were therefore unwritten at that time.
func (w *worker) advanceSince(leads bool, now int64) {
	if leads {
		w.lead.bytes += w.bytes
		if w.lead.bytes < maxRunBytes {
			return
		}
		w.since = max(w.since, w.lead.began)
	}
	w.lead = lead{began: now}
}
