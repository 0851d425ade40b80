package turns

import (
	"slices"
	"time"
)

// An overdue read may hang, wait for a quota, or arrive over a slow link. It must not stop the other reads, but its response
// can still come at any time. So a few overdue reads are kept beside the budget, and the others are cancelled.

const (
	// A short timeout is timeoutFactor times as long as the canary read took, and at least minTimeout.
	timeoutFactor = 4
	minTimeout    = time.Second
	// maxSlowTime is the longest that one late response protects the overdue reads.
	maxSlowTime = 10 * time.Second
)

// health is what a Budget knows of which reads and partitions respond.
type health struct {
	overdue      []*Turn // have expired and still wait for a response; the oldest first
	overdueBytes int64
	suspectBytes int64 // the part of Budget.used that suspect turns have
	outcomes     map[partition]outcome

	// lastNewOverdueAt is when a turn that was not suspect last became overdue.
	lastNewOverdueAt time.Time
	// promotedLastTime means that the newest request was promoted then. It alternates, so that the oldest requests advance too.
	promotedLastTime bool
	// firstRetryWentLast means that a first retry has just had priority, so the next suspect is the one whose place comes first.
	firstRetryWentLast bool
	// slowUntil is when the next late response should have come, if the overdue reads are only slow.
	slowUntil time.Time
	// canariesMissHangs means that a read has become overdue although its canary read got a response.
	canariesMissHangs bool
}

// outcome is the result of a partition's last read.
type outcome struct {
	at   time.Time
	late bool // it got no response in time
	// failures counts the reads in a row that got no response at all.
	failures int
}

func (h *health) isSlow() bool { return time.Now().Before(h.slowUntil) }

// timeout returns how long a turn that begins now may take. While canary reads cannot find the partitions that hang, a
// partition's first read gets less time.
func (h *health) timeout(t *Turn) time.Duration {
	_, known := h.outcomes[t.read.partition()]
	hanging := len(h.overdue) > 0 && h.canariesMissHangs && !h.isSlow()
	if known || !hanging || !t.canary.responded {
		return Timeout
	}
	return min(max(timeoutFactor*t.canary.took, minTimeout), Timeout)
}

// recordAdmission records that a turn is admitted.
func (h *health) recordAdmission(t *Turn) {
	if t.suspect {
		h.firstRetryWentLast = !h.firstRetryWentLast && t.isFirstRetry()
	}
}

// recordResponse records the first response of a turn. b.mu is held.
func (b *Budget) recordResponse(t *Turn) {
	h := &b.health
	took := time.Since(t.dueAt)
	late := took >= Timeout
	h.outcomes[t.read.partition()] = outcome{at: time.Now(), late: late}
	h.removeOverdue(t)

	if late {
		slowTime := min(took, maxSlowTime)
		h.slowUntil = time.Now().Add(slowTime)
		time.AfterFunc(slowTime, b.retry)
	}
}

// recordEnd records that an admitted turn's read has ended. If it was overdue, the partition's next turn is suspect.
func (h *health) recordEnd(t *Turn) {
	if h.removeOverdue(t) {
		h.outcomes[t.read.partition()] = outcome{at: time.Now(), late: true, failures: t.lastOutcome.failures + 1}
	}
}

// removeOverdue stops counting a turn as overdue, and reports whether it was.
func (h *health) removeOverdue(t *Turn) bool {
	i := slices.Index(h.overdue, t)
	if i < 0 {
		return false
	}

	h.overdue = slices.Delete(h.overdue, i, i+1)
	h.overdueBytes -= t.read.Bytes
	return true
}

// markOverdue records that a turn has expired without a response. b.mu is held.
func (b *Budget) markOverdue(t *Turn) {
	h := &b.health
	if len(h.overdue) == 0 { // This silence may have another cause than the last one.
		h.canariesMissHangs = false
	}
	h.canariesMissHangs = h.canariesMissHangs || t.canary.responded

	h.overdue = append(h.overdue, t)
	h.overdueBytes += t.read.Bytes
	b.totals.Overdue++

	if !t.suspect {
		h.lastNewOverdueAt = time.Now()
		h.promotedLastTime = !h.promotedLastTime
		if h.promotedLastTime {
			b.promoteNewest(t.read.Bytes / 2)
		}
	}

	for _, waiting := range b.waiting {
		h.startCanary(waiting)
	}
}

// isFirstRetry reports whether a waiting turn follows a single failure, which may have been an accident.
func (t *Turn) isFirstRetry() bool { return t.lastOutcome.failures == 1 && !t.canary.running }

// isEligible reports whether a waiting turn may begin once it fits. Otherwise the later ones pass it. b.mu is held.
func (b *Budget) isEligible(t *Turn, firstRetryHasPriority bool) bool {
	h := &b.health
	switch {
	case t.canary.running:
		return false
	case t.lastOutcome.late && h.isSlow() && !b.fitsBesideOverdue(t):
		return false // It would cancel a read that is no slower than itself.
	case !t.suspect:
		return true
	case t.lastOutcome.failures > 1 && firstRetryHasPriority:
		return false
	}
	return h.suspectBytes == 0 || h.suspectBytes+t.read.Bytes <= b.limit/2
}

// fitsBesideOverdue reports whether a turn can begin while all overdue reads are kept. b.mu is held.
func (b *Budget) fitsBesideOverdue(t *Turn) bool {
	return b.used+b.health.overdueBytes+t.read.Bytes <= 2*b.limit
}

// cancelOverdueFor makes room for a turn that fits into the limit. The oldest reads are kept, so some complete however slow
// the link is. b.mu is held.
func (b *Budget) cancelOverdueFor(t *Turn) {
	h := &b.health
	for !b.fitsBesideOverdue(t) {
		newest := h.overdue[len(h.overdue)-1]
		h.recordEnd(newest)
		newest.read.Cancel()
		b.totals.Cancelled++
	}
}

// promoteNewest moves the topic that began to wait last ahead of the others, because reads that were requested together
// tend to hang together. Reads below a size keep their earlier places. b.mu is held.
func (b *Budget) promoteNewest(leastBytes int64) {
	first := slices.IndexFunc(b.waiting, func(t *Turn) bool { return t.read.Bytes >= leastBytes })
	if first < 0 {
		return
	}

	newest := first
	seen := make(map[string]bool)
	for i, t := range b.waiting {
		candidate := i > first && !seen[t.read.Topic] && !t.suspect
		if candidate && t.requestedAt.After(b.waiting[newest].requestedAt) {
			newest = i
		}
		seen[t.read.Topic] = true
	}

	t := b.waiting[newest]
	t.finishTag = b.waiting[first].finishTag
	copy(b.waiting[first+1:], b.waiting[first:newest])
	b.waiting[first] = t
}
