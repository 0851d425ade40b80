package turns

import (
	"slices"
	"time"
)

// Reads that hang look like reads over a slow link, and admitting more of the latter would exhaust the memory. So silence
// alone changes only the order of the turns. They expire sooner once another read has shown that responses are fast.

const (
	// A short timeout is timeoutFactor times as long as the read should take, and at least minTimeout.
	timeoutFactor = 4
	minTimeout    = 250 * time.Millisecond
)

// silence is what a Budget knows of the reads that get no response.
type silence struct {
	overdue int // turns that have expired, and still wait for a response
	// promotes alternates with each such expiry, so that the oldest requests advance too.
	promotes bool
	// passed is when the last response came, if it has passed an overdue read. nanosPerByte is how long it took.
	passed       time.Time
	nanosPerByte float64
}

// timeout returns how long a read that begins now may take.
func (s *silence) timeout(now time.Time, bytes int64) time.Duration {
	if now.Sub(s.passed) >= Timeout {
		return Timeout
	}

	expected := time.Duration(s.nanosPerByte * float64(bytes))
	return min(max(timeoutFactor*expected, minTimeout), Timeout)
}

// noteResponse records the first response of a turn.
func (s *silence) noteResponse(t *Turn, bytes int64) {
	s.passed = time.Time{}
	if s.overdue > 0 && !t.overdue && bytes > 0 {
		s.passed = time.Now()
		s.nanosPerByte = float64(time.Since(t.began)) / float64(bytes)
	}
	s.forget(t)
}

// forget stops counting a turn as overdue.
func (s *silence) forget(t *Turn) {
	if t.overdue {
		t.overdue = false
		s.overdue--
	}
}

// noteOverdue records that a turn has expired without a response. b.mu is held.
func (b *Budget) noteOverdue(t *Turn) {
	t.overdue = true
	b.silence.overdue++

	b.silence.promotes = !b.silence.promotes
	if b.silence.promotes {
		b.promoteNewest(t.read.Bytes / 2)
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
		eligible := i > first && !seen[t.read.Topic]
		if eligible && t.requested.After(b.waiting[newest].requested) {
			newest = i
		}
		seen[t.read.Topic] = true
	}

	t := b.waiting[newest]
	t.finish = b.waiting[first].finish
	copy(b.waiting[first+1:], b.waiting[first:newest])
	b.waiting[first] = t
}
