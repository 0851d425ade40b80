package turns

import (
	"maps"
	"slices"
	"sort"
	"sync"
	"time"
)

// pruneInterval is how often a Budget forgets the topics and partitions that are no longer read.
const pruneInterval = time.Minute

// Read describes a read that needs a turn.
type Read struct {
	Topic     string
	Partition int64
	// Bytes is the most that the read is expected to return.
	Bytes int64
	// Rate is the read quota that the server may apply to the partition, in bytes per second; 0 = none.
	Rate int64

	// Canary starts a small read of the partition, whose result goes to Turn.CanaryEnded. It may be nil.
	// Cancel ends the read, so that its response takes no memory. Neither may block or use the Budget.
	Canary, Cancel func()
}

// Budget admits reads while their bytes fit into its limit. Overdue reads may add as much again.
type Budget struct {
	limit int64

	mu      sync.Mutex
	used    int64
	waiting []*Turn // ordered by finishTag

	// virtualTime is the clock of fair queueing, in bytes. lastFinishTags has the finishTag of each topic's last request.
	virtualTime    int64
	lastFinishTags map[string]int64

	quotas    map[partition]quota
	delayedAt map[partition]time.Time // when a turn was last admitted after a long wait
	health    health
	totals    Stats // only the counters, and without the waits in progress
	prunedAt  time.Time
	timer     *time.Timer // calls admit when a quota is paid; may be nil
}

// New returns a Budget with a limit in bytes.
func New(limit int64) *Budget {
	return &Budget{
		limit:          limit,
		lastFinishTags: make(map[string]int64),
		quotas:         make(map[partition]quota),
		delayedAt:      make(map[partition]time.Time),
		health:         health{outcomes: make(map[partition]outcome)},
	}
}

// Used returns the bytes of the turns that are admitted and have not ended or expired.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// Request returns a Turn, which the caller must End. admitted is called when the read may begin, possibly before
// Request returns. It must not block or use the Budget.
func (b *Budget) Request(read Read, admitted func()) *Turn {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.prune()

	read.Bytes = min(read.Bytes, b.limit)
	finish := max(b.virtualTime, b.lastFinishTags[read.Topic]) + read.Bytes
	b.lastFinishTags[read.Topic] = finish

	t := &Turn{budget: b, read: read, onAdmitted: admitted, finishTag: finish, requestedAt: time.Now(), holders: 1}
	place := sort.Search(len(b.waiting), func(i int) bool { return b.waiting[i].finishTag > finish })
	b.waiting = slices.Insert(b.waiting, place, t)

	t.lastOutcome = b.health.outcomes[read.partition()]
	t.suspect = t.lastOutcome.failures > 0
	b.health.startCanary(t)

	b.admit()
	return t
}

// withdraw removes a waiting turn, and does not count it against its topic. b.mu is held.
func (b *Budget) withdraw(t *Turn) {
	b.waiting = slices.DeleteFunc(b.waiting, func(other *Turn) bool { return other == t })
	b.lastFinishTags[t.read.Topic] -= t.read.Bytes
	b.totals.Waited += time.Since(t.requestedAt)
}

// admit begins the waiting turns that fit. b.mu is held.
func (b *Budget) admit() {
	if b.timer != nil {
		b.timer.Stop()
	}

	now := time.Now()
	for len(b.waiting) > 0 {
		i, delay := b.next(now)
		if i < 0 {
			return
		}

		t := b.waiting[i]
		if delay > 0 && b.used+t.read.Bytes > b.limit/2 {
			b.timer = time.AfterFunc(delay, b.retry)
			return
		}
		if b.used+t.read.Bytes > b.limit {
			return
		}

		b.cancelOverdueFor(t)
		b.waiting = slices.Delete(b.waiting, i, i+1)
		b.virtualTime = max(b.virtualTime, t.finishTag-t.read.Bytes)
		b.health.recordAdmission(t)
		t.begin(now, delay)
	}

	clear(b.lastFinishTags) // Reads that kept nobody waiting do not count against their topics.
}

func (b *Budget) retry() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.admit()
}

// next returns the first of the waiting turns that their quotas would delay least, and that delay. The index is -1 if
// none is eligible. b.mu is held.
func (b *Budget) next(now time.Time) (index int, least time.Duration) {
	firstRetryHasPriority := !b.health.firstRetryWentLast && slices.ContainsFunc(b.waiting, (*Turn).isFirstRetry)

	index = -1
	for i, t := range b.waiting {
		if !b.isEligible(t, firstRetryHasPriority) {
			continue
		}

		delay := b.quotas[t.read.partition()].delay(now)
		if delay == 0 {
			return i, 0
		}
		if index < 0 || delay < least {
			index, least = i, delay
		}
	}
	return index, least
}

// prune drops the entries that no longer affect a turn. b.mu is held.
func (b *Budget) prune() {
	if time.Since(b.prunedAt) < pruneInterval {
		return
	}

	b.prunedAt = time.Now()
	maps.DeleteFunc(b.lastFinishTags, func(_ string, finish int64) bool { return finish <= b.virtualTime })
	maps.DeleteFunc(b.delayedAt, func(_ partition, began time.Time) bool { return time.Since(began) > Timeout })
	maps.DeleteFunc(b.quotas, func(_ partition, q quota) bool { return time.Since(q.paidAt) > pruneInterval })
	maps.DeleteFunc(b.health.outcomes, func(_ partition, o outcome) bool { return time.Since(o.at) > pruneInterval })
}
