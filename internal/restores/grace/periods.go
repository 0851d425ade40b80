package grace

import "slices"

// Periods lists the grace period of each restore, the oldest first. With none, a message expires by its age alone.
type Periods []Period

// Period is the grace period of one restore.
type Period struct {
	Saved    int64 // when the backup was made
	Restored int64 // when the server started on the backup
}

// ExpiredUpTo returns the latest sent time of a message that has expired at now. For one retention period after a
// restore, only the messages that had expired when the backup was made count as expired.
func (periods Periods) ExpiredUpTo(now, retention int64) int64 {
	sent := now - retention
	for _, p := range slices.Backward(periods) {
		if sent < p.Restored {
			sent = min(sent, p.Saved-retention)
		}
	}
	return sent
}

// ExpiresAt returns when a message expires. It is the inverse of ExpiredUpTo.
func (periods Periods) ExpiresAt(sent, retention int64) int64 {
	for _, p := range periods {
		if sent+retention > p.Saved {
			sent = max(sent, p.Restored)
		}
	}
	return sent + retention
}
