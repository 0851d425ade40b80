package replica

import (
	"strconv"
	"time"

	"sqsgate/gateway/api"
)

// MaxWriteDelay is the longest plausible delay between a record's Time, set by the gateway, and its write time, set by
// the server. A longer delay means that one of the clocks is wrong.
const MaxWriteDelay = time.Minute

// keepExpired prevents expired messages from returning when a record raises MessageRetentionPeriod, by storing the
// current expiry cutoff in q.ExpiredBefore. It uses the server's write time, unless that is more than MaxWriteDelay
// ahead of the record's own time.
func keepExpired(q *Queue, attributes map[string]string, r *Record) {
	at := r.written
	if own := time.Unix(r.Time, 0); at > own.Add(MaxWriteDelay).UnixMilli() {
		at = own.UnixMilli()
	}

	old := RetentionOf(q.Attributes)
	limit := q.Restores.RecordedExpiredUpTo(at, old.Milliseconds())
	if RetentionOf(attributes) > old && limit > EpochMillis(q.ExpiredBefore) {
		q.ExpiredBefore = time.UnixMilli(limit)
		q.RetentionRaised = time.UnixMilli(r.written)
	}
}

// DefaultRetention is the default MessageRetentionPeriod of SQS.
const DefaultRetention = 4 * 24 * time.Hour

// forever is longer than any message exists, and short enough to add to a time.
const forever = 100 * 365 * 24 * time.Hour

// RetentionOf returns the MessageRetentionPeriod that the attributes specify.
func RetentionOf(attributes map[string]string) time.Duration {
	seconds, err := strconv.ParseInt(attributes[api.AttrRetention], 10, 32)
	if err != nil || seconds < 1 {
		return DefaultRetention
	}
	return time.Duration(seconds) * time.Second
}

// EpochMillis returns the stored form of a time; the zero time is 0.
func EpochMillis(t time.Time) int64 {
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
