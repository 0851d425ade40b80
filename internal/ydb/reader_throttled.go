package ydb

import (
	"maps"
	"sync"
	"time"
)

// A session whose read waits for the read quota receives nothing, and before YDB 25.4 not even a status
// response. Replacing it makes things worse if the read is large, because the server still charges it. So a
// silent session is kept for as long as the quota can explain, unless its read is known to be small.
//
// Reader.overdrawn is the one flag that keeps a session with a small read. It has three causes:
//
//   - The session's own last response was large.
//   - The connection has recorded debts of the partition, and the session is known to be behind.
//   - ReadRequest.InDebt reports a debt. This also covers a session at the end of the log, which cannot learn
//     of new messages while its status responses wait behind the quota.

const (
	// stallTimeout is the minimum time for which the server may withhold messages.
	stallTimeout = time.Minute
	// blobBytes is the size of the blobs in which YDB stores a backlog. A read of a blob continues to
	// its end, whatever the credit.
	blobBytes = 8 << 20
	// debtBytes is how far a read quota is expected to be overdrawn at most. The server admits all
	// waiting reads together, and one that begins within a blob also returns the next.
	debtBytes = 3 * 2 * blobBytes
	// BacklogBytes is the size from which a read counts as large. Its response may overdraw the read quota.
	BacklogBytes = 256 << 10
	// maxAbandoned is how many reads of a partition are abandoned in a row for being small. Their size
	// is only estimated, and large ones would add to the debt faster than it is paid.
	maxAbandoned = 2
)

// throttled reports whether the session should be kept although it has been silent for the given time.
func (r *Reader) throttled(silence time.Duration) bool {
	if r.credit.Load() <= 0 {
		return false
	}
	inDebt := r.req.InDebt != nil && r.req.InDebt()
	if inDebt || (r.behind() && TimeoutsOf(r.stream).signsOfDebt(r.partitionKey()) >= maxAbandoned) {
		r.overdrawn.Store(true) // The debt can outlast the memory of its cause.
	}
	if !r.overdrawn.Load() && !r.mayReadMuch() {
		return false
	}
	return r.mayWithhold(silence)
}

// behind reports whether the server is known to have messages that the session has not received.
func (r *Reader) behind() bool { return r.next.Load() < r.expected.Load() }

// mayReadMuch reports whether the session may have a large read in flight.
func (r *Reader) mayReadMuch() bool {
	if !r.behind() || r.littleAfter.Load() == r.next.Load() {
		return false
	}
	r.describer.Wake() // The last description may have failed.
	return true
}

// noteSize records whether little is left to read, according to a description of the partition.
func (r *Reader) noteSize(held retention) {
	next := r.next.Load()
	if held.bytesFrom(next) < BacklogBytes {
		r.littleAfter.Store(next)
	} else {
		r.littleAfter.Store(-1)
	}
}

// noteCost records whether a response may have overdrawn the read quota, which all sessions of the partition share.
func (r *Reader) noteCost(bytes int64) {
	large := bytes >= BacklogBytes
	r.overdrawn.Store(large)
	if large {
		TimeoutsOf(r.stream).noteDebt(r.partitionKey(), maxAbandoned)
	}
}

// abandon ends a session that does not respond.
func (r *Reader) abandon() {
	if r.credit.Load() > 0 && r.behind() {
		TimeoutsOf(r.stream).noteDebt(r.partitionKey(), 1)
	}
	r.cancel()
}

// mayWithhold reports whether a read quota can delay messages for that long. Only a long delay is
// worth describing the topic for its write speed.
func (r *Reader) mayWithhold(delay time.Duration) bool {
	limit := time.Duration(r.stallLimit.Load())
	if limit == 0 && delay >= stallTimeout/2 {
		r.limiter.Wake()
	}
	return delay < max(limit, stallTimeout)
}

// stallLimitOf returns how long the read quota can delay a read of a partition with the given write
// speed, in bytes per second. The quota is twice that speed.
func stallLimitOf(writeSpeed int64) time.Duration {
	if writeSpeed <= 0 {
		return stallTimeout
	}
	return max(stallTimeout, debtBytes/2*time.Second/time.Duration(writeSpeed))
}

type partitionKey struct {
	path      string
	partition int64
}

func (r *Reader) partitionKey() partitionKey { return partitionKey{r.req.Path, r.req.Partition} }

// debts counts the signs that the read quota of a partition is overdrawn, while they are less than suspectFor
// apart. An abandoned read counts once, and a large response counts maxAbandoned times.
type debts struct {
	mu     sync.Mutex
	recent map[partitionKey]debt
}

type debt struct {
	signs int
	last  time.Time
}

func (d debt) expired() bool { return time.Since(d.last) >= suspectFor }

func (t *Timeouts) noteDebt(key partitionKey, signs int) {
	if t == nil {
		return
	}
	t.reads.mu.Lock()
	defer t.reads.mu.Unlock()
	if t.reads.recent == nil {
		t.reads.recent = make(map[partitionKey]debt)
	}
	if t.reads.recent[key].expired() {
		maps.DeleteFunc(t.reads.recent, func(_ partitionKey, d debt) bool { return d.expired() })
	}
	t.reads.recent[key] = debt{signs: min(t.reads.recent[key].signs+signs, maxAbandoned), last: time.Now()}
}

func (t *Timeouts) signsOfDebt(key partitionKey) int {
	if t == nil {
		return 0
	}
	t.reads.mu.Lock()
	defer t.reads.mu.Unlock()
	if d := t.reads.recent[key]; !d.expired() {
		return d.signs
	}
	return 0
}
