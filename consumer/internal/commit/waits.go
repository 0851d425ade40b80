package commit

import (
	"fmt"
	"time"

	"sqsgate/internal/ydb"
)

// commitWaits limits the waits of one commit session. Each partition has its own limit, so that the commits of
// others cannot hide one that the server holds.
type commitWaits struct {
	since   map[int64]time.Time // when a due partition began to wait for the server
	lastUse time.Time           // when the server last reported an offset
}

func newCommitWaits() *commitWaits {
	return &commitWaits{since: make(map[int64]time.Time), lastUse: time.Now()}
}

// progressed notes that the server has assigned a partition or confirmed a commit on it.
func (w *commitWaits) progressed(partition int64) {
	delete(w.since, partition)
	w.lastUse = time.Now()
}

// update takes the commits that are due, and returns the time until a wait fails. If no partition waits, it
// returns the time until the session is idle, which is not positive once it is.
//
// Only the server ends a wait. A commit may stop being due while it is in flight, when a description shows
// that it has taken effect, but a session that never confirms it is still broken.
func (w *commitWaits) update(due map[int64]int64) (time.Duration, error) {
	now := time.Now()
	for partition := range due {
		if _, waiting := w.since[partition]; !waiting {
			w.since[partition] = now
		}
	}
	if len(w.since) == 0 {
		return commitIdle - now.Sub(w.lastUse), nil
	}
	left := commitTimeout
	for partition, since := range w.since {
		left = min(left, commitTimeout-now.Sub(since))
		if left <= 0 {
			return 0, fmt.Errorf("committing partition %d: %w", partition, ydb.ErrNoResponse)
		}
	}
	return left, nil
}
