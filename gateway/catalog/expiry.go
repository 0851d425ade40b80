package catalog

import (
	"strconv"
	"time"
)

// maxWriteDelay is the longest plausible delay between a record's Time, set by the gateway, and its write time, set by
// the server. A longer delay means that one of the clocks is wrong.
const maxWriteDelay = time.Minute

// keepExpired prevents expired messages from returning when a record raises MessageRetentionPeriod, by storing the
// current expiry cutoff in q.ExpiredBefore. It uses the server's write time, unless that is more than maxWriteDelay
// ahead of the record's own time.
func keepExpired(q *Queue, attributes map[string]string, r *record) {
	at := r.written
	if own := time.Unix(r.Time, 0); at > own.Add(maxWriteDelay).UnixMilli() {
		at = own.UnixMilli()
	}

	old := retention(q.Attributes)
	limit := q.Restores.RecordedExpiredUpTo(at, old.Milliseconds())
	if retention(attributes) > old && limit > epochMillis(q.ExpiredBefore) {
		q.ExpiredBefore = time.UnixMilli(limit)
		q.RetentionRaised = time.UnixMilli(r.written)
	}
}

// retention returns the MessageRetentionPeriod that the attributes specify.
func retention(attributes map[string]string) time.Duration {
	seconds, err := strconv.ParseInt(attributes[attrRetention], 10, 32)
	if err != nil || seconds < 1 {
		return defaultRetention
	}
	return time.Duration(seconds) * time.Second
}

// epochMillis returns the stored form of a time; the zero time is 0.
func epochMillis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func fromEpochMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
