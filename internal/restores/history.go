package restores

import (
	"slices"
	"time"

	"sqsgate/internal/restores/grace"
)

// History lists the restores that led to the present data, the oldest first. It must not be modified.
// topicd/store/FORMAT.md describes its JSON form.
type History []Restore

// Restore is the first start of the topic server on a backup.
type Restore struct {
	// ID is above 0, and rises with the time of the restore. It differs each time that the same backup is restored.
	ID uint64 `json:"id,string"`
	// Saved is when the backup was made, or an earlier time if that is unknown.
	Saved int64 `json:"saved_ms"`
	// Restored is when the server started on the backup.
	Restored int64 `json:"restored_ms"`
	// Topics holds the topics of the backup, by absolute path. Topics that were never written to are missing.
	Topics map[string]Topic `json:"topics"`
	// Learned is when this process read the record, by its monotonic clock, or the zero time. The restore preceded it,
	// even if Restored comes from a clock that was ahead.
	Learned time.Time `json:"-"`
}

// Topic is a topic as it was in a backup.
type Topic struct {
	// Created is the topic's ydb.TopicID.
	Created string `json:"created"`
	// Ends holds the end offset of each partition, by partition ID.
	Ends []int64 `json:"ends"`
}

// Last returns the ID of the last restore, or 0.
func (h History) Last() uint64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1].ID
}

// Before returns the ID of the last restore before a message was written, or 0 if there was none. created is the
// topic's ydb.TopicID, or "" if that is unknown.
func (h History) Before(topic, created string, partition, offset int64) uint64 {
	for _, r := range slices.Backward(h) {
		t := r.Topics[topic]
		sameTopic := created == "" || created == t.Created
		hasPartition := partition >= 0 && partition < int64(len(t.Ends))
		if !sameTopic || !hasPartition || offset >= t.Ends[partition] {
			return r.ID
		}
	}
	return 0
}

// ExpiredUpTo returns the latest sent time of a message that has expired at now; see [grace.Periods.ExpiredUpTo].
func (h History) ExpiredUpTo(now, retention int64) int64 {
	return h.Grace(retention).ExpiredUpTo(now, retention)
}

// RecordedExpiredUpTo is like ExpiredUpTo, but ignores Learned. Its result is the same in every process, and never later.
func (h History) RecordedExpiredUpTo(now, retention int64) int64 {
	return h.periods().ExpiredUpTo(now, retention)
}

// ExpiresAt returns when a message expires. It is the inverse of ExpiredUpTo.
func (h History) ExpiresAt(sent, retention int64) int64 {
	return h.Grace(retention).ExpiresAt(sent, retention)
}

// PeriodBegan returns when the last restore began a new retention period, or 0 if no restore affects expiry.
func (h History) PeriodBegan(retention int64) int64 {
	if !h.InForce(retention) {
		return 0
	}
	return h[len(h)-1].Restored
}

// Grace returns the grace periods of the restores, or nil if they are not in force.
func (h History) Grace(retention int64) grace.Periods {
	if !h.InForce(retention) {
		return nil
	}
	return h.periods()
}

// InForce reports whether a restore affects expiry. That ends once this process has known of the last restore for a
// whole retention period. No step of the wall clock can make it end early.
func (h History) InForce(retention int64) bool {
	if len(h) == 0 {
		return false
	}
	learned := h[len(h)-1].Learned
	return learned.IsZero() || time.Since(learned).Milliseconds() < retention
}

func (h History) periods() grace.Periods {
	periods := make(grace.Periods, len(h))
	for i, r := range h {
		periods[i] = grace.Period{Saved: r.Saved, Restored: r.Restored}
	}
	return periods
}
