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

// silence is what a Budget knows of the reads that get no response.
type silence struct {
	overdue      []*Turn // have expired and still wait for a response; the oldest first
	overdueBytes int64
	suspectBytes int64 // the part of Budget.used that suspect turns have
	outcomes     map[partition]outcome

	// spread is when a turn that was not suspect last became overdue.
	spread time.Time
	// promotes alternates with each such turn, so that the oldest requests advance too.
	promotes bool
	// inOrder means that a first retry has just had priority, so the next suspect is the one whose place comes first.
	inOrder bool
	// slowUntil is when the next late response should have come, if the overdue reads are only slow.
	slowUntil time.Time
	// onlyLarge means that a read has become overdue although its canary read got a response.
	onlyLarge bool
}

// outcome is the result of a partition's last read.
type outcome struct {
	at   time.Time
	late bool // it got no response in time
	// failures counts the reads in a row that got no response at all.
	failures int
}

func (s *silence) isSlow() bool { return time.Now().Before(s.slowUntil) }

// timeout returns how long a turn that begins now may take. While canary reads cannot find the partitions that hang, a
// partition's first read gets less time.
func (s *silence) timeout(t *Turn) time.Duration {
	_, known := s.outcomes[t.read.partition()]
	hanging := len(s.overdue) > 0 && s.onlyLarge && !s.isSlow()
	if known || !hanging || !t.canary.responded {
		return Timeout
	}
	return min(max(timeoutFactor*t.canary.took, minTimeout), Timeout)
}

// noteBegin records that a turn is admitted.
func (s *silence) noteBegin(t *Turn) {
	if t.suspect {
		s.inOrder = !s.inOrder && t.isFirstRetry()
	}
}

// noteResponse records the first response of a turn. b.mu is held.
func (b *Budget) noteResponse(t *Turn) {
	s := &b.silence
	took := time.Since(t.due)
	late := took >= Timeout
	s.outcomes[t.read.partition()] = outcome{at: time.Now(), late: late}
	s.forget(t)

	if late {
		slowTime := min(took, maxSlowTime)
		s.slowUntil = time.Now().Add(slowTime)
		time.AfterFunc(slowTime, b.retry)
	}
}

// noteEnd records that an admitted turn's read has ended. If it was overdue, the partition's next turn is suspect.
func (s *silence) noteEnd(t *Turn) {
	if s.forget(t) {
		s.outcomes[t.read.partition()] = outcome{at: time.Now(), late: true, failures: t.previous.failures + 1}
	}
}

// forget stops counting a turn as overdue, and reports whether it was.
func (s *silence) forget(t *Turn) bool {
	i := slices.Index(s.overdue, t)
	if i < 0 {
		return false
	}

	s.overdue = slices.Delete(s.overdue, i, i+1)
	s.overdueBytes -= t.read.Bytes
	return true
}

// noteOverdue records that a turn has expired without a response. b.mu is held.
func (b *Budget) noteOverdue(t *Turn) {
	s := &b.silence
	if len(s.overdue) == 0 { // This silence may have another cause than the last one.
		s.onlyLarge = false
	}
	s.onlyLarge = s.onlyLarge || t.canary.responded

	s.overdue = append(s.overdue, t)
	s.overdueBytes += t.read.Bytes

	if !t.suspect {
		s.spread = time.Now()
		s.promotes = !s.promotes
		if s.promotes {
			b.promoteNewest(t.read.Bytes / 2)
		}
	}

	for _, waiting := range b.waiting {
		s.startCanary(waiting)
	}
}

// isFirstRetry reports whether a waiting turn follows a single failure, which may have been an accident.
func (t *Turn) isFirstRetry() bool { return t.previous.failures == 1 && !t.canary.running }

// isEligible reports whether a waiting turn may begin once it fits. Otherwise the later ones pass it. b.mu is held.
func (b *Budget) isEligible(t *Turn, firstRetryPasses bool) bool {
	s := &b.silence
	switch {
	case t.canary.running:
		return false
	case t.previous.late && s.isSlow() && !b.fitsBesideOverdue(t):
		return false // It would cancel a read that is no slower than itself.
	case !t.suspect:
		return true
	case t.previous.failures > 1 && firstRetryPasses:
		return false
	}
	return s.suspectBytes == 0 || s.suspectBytes+t.read.Bytes <= b.limit/2
}

// fitsBesideOverdue reports whether a turn can begin while all overdue reads are kept. b.mu is held.
func (b *Budget) fitsBesideOverdue(t *Turn) bool {
	return b.used+b.silence.overdueBytes+t.read.Bytes <= 2*b.limit
}

// cancelOverdueFor makes room for a turn that fits into the limit. The oldest reads are kept, so some complete however slow
// the link is. b.mu is held.
func (b *Budget) cancelOverdueFor(t *Turn) {
	s := &b.silence
	for !b.fitsBesideOverdue(t) {
		newest := s.overdue[len(s.overdue)-1]
		s.noteEnd(newest)
		newest.read.Cancel()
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
		if candidate && t.requested.After(b.waiting[newest].requested) {
			newest = i
		}
		seen[t.read.Topic] = true
	}

	t := b.waiting[newest]
	t.finish = b.waiting[first].finish
	copy(b.waiting[first+1:], b.waiting[first:newest])
	b.waiting[first] = t
}
