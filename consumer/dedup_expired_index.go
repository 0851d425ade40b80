package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A search for an expired ID reads five minutes of the log, which can outlast a send under a read quota. The IDs that
// it reads are therefore kept, so that a retry continues the read, and sends with other IDs need not repeat it.

// searchedLogs holds the IDs that searches have read.
type searchedLogs struct {
	reading     chan struct{} // held to use byPartition
	byPartition map[int64]*searchedLog
}

// searchedLog holds the IDs of a partition's messages from a write time on, below an offset.
type searchedLog struct {
	since int64 // ms
	upto  int64
	first map[journaledID]int64 // the lowest offset of each ID
}

func newSearchedLogs() searchedLogs {
	return searchedLogs{reading: make(chan struct{}, 1), byPartition: make(map[int64]*searchedLog)}
}

// mayHaveCopy reports whether a span may have a message with an ID that was written at or after since.
func (w *window) mayHaveCopy(ctx context.Context, key lease.Hash, s span, since int64) (bool, error) {
	select {
	case w.searched.reading <- struct{}{}:
		defer func() { <-w.searched.reading }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	log := w.searched.covering(s.partition, since)
	if err := w.extend(ctx, log, s); err != nil {
		return false, err
	}
	offset, found := log.first[journaled(key)]
	return found && offset < s.to || log.upto < s.to, nil
}

// covering returns the IDs of a partition from a write time on. They are freed after five minutes, when the budget
// stops counting them. l.reading is held.
func (l *searchedLogs) covering(partition, since int64) *searchedLog {
	if log := l.byPartition[partition]; log != nil {
		if since < log.since {
			// No later search begins earlier than this, so the read restarts only once.
			log.since = min(since, time.Now().Add(-2*deduplicationWindow).UnixMilli())
			log.upto = 0
			clear(log.first)
		}
		return log
	}
	log := &searchedLog{since: since, first: make(map[journaledID]int64)}
	l.byPartition[partition] = log
	time.AfterFunc(deduplicationWindow, func() {
		l.reading <- struct{}{}
		defer func() { <-l.reading }()
		delete(l.byPartition, partition)
	})
	return log
}

// extend reads the IDs of a span that a searched log lacks, as far as the budget allows. The messages in front of the
// span must be purged.
func (w *window) extend(ctx context.Context, log *searchedLog, s span) error {
	s.from = max(s.from, log.upto)
	if s.from >= s.to {
		return nil
	}
	var headers headerReader
	var full bool
	err := w.readSpan(ctx, s, log.since, func(m *ydb.Message) bool {
		key := headers.deduplicationKey(w.rules, m)
		if _, known := log.first[journaled(key)]; !known {
			if full = !w.of(key).charge(); full {
				return false
			}
			log.first[journaled(key)] = m.Offset
		}
		log.upto = m.Offset + 1
		return true
	})
	if err == nil && !full {
		log.upto = s.to
	}
	return err
}
