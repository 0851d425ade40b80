package catalog

import (
	"strconv"
	"time"
)

// keepExpired updates ExpiredBefore for a change to the given attributes at the given time (epoch
// milliseconds). Raising the retention period does not bring back what had expired by then.
func keepExpired(q *Queue, attributes map[string]string, at int64) {
	old := retention(q.Attributes)
	if limit := at - old.Milliseconds(); retention(attributes) > old && limit > epochMillis(q.ExpiredBefore) {
		q.ExpiredBefore = time.UnixMilli(limit)
		q.RetentionRaised = time.UnixMilli(at)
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

// fromEpochMillis is the inverse of epochMillis.
func fromEpochMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
