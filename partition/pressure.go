package partition

import "time"

const (
	// Send delays that are at most unbrokenGap apart count as continuous throttling. Pool.LastDelayed
	// reports it once it has lasted sustainedSpan, and Options.HeldBack is called after unbrokenSpan. Splits cannot
	// be undone, so a shorter burst must not cause one.
	unbrokenGap   = 2 * time.Second
	sustainedSpan = 3 * time.Second
	unbrokenSpan  = 10 * time.Second
	// Send delays that are at most recurringGap apart count as recurring throttling, which Options.HeldBack is told about
	// after recurringSpan. That covers senders that work in bursts, or that slow down after each rejection.
	recurringGap  = 30 * time.Second
	recurringSpan = 30 * time.Second

	// A throttled partition is assumed to have hit a limit on messages per second only if it reaches heldBackShare of
	// the FIFO rate limit. That includes a server whose own limit is half of the default rate, and excludes a server
	// that is merely slow.
	heldBackShare = 0.4
	// A throttled partition that uses at least fullSpeedShare of its write quota is assumed to be limited by that
	// quota.
	fullSpeedShare = 0.9
	// A send counts as throttled if it has waited for a quota for at least longQuotaWait, or for more than half of its
	// response time.
	longQuotaWait = 10 * time.Millisecond
	// storedOverhead estimates the bytes that the server counts for a message besides its data and metadata.
	storedOverhead = 64
)

// pressure measures a partition's throughput while its sends wait or are rejected, because of the FIFO
// rate limit or a quota of the server. See ADR 54.
//
// Callers pass in the time, and provide the locking.
type pressure struct {
	// leastRate is the lowest throughput, in messages per second, at which delays are attributed to a
	// message rate limit. It is 0 unless the topic is FIFO.
	leastRate float64

	delayedAt           time.Time // when a send was last throttled
	unbroken, recurring pressureSample

	sustainedAt   time.Time // when throttling had last been continuous for sustainedSpan
	byMessageRate bool      // a limit on messages per second was the cause at sustainedAt
}

// delayed records that a send is being throttled now, and has already waited for the given duration.
func (p *pressure) delayed(now time.Time, wait time.Duration) {
	gap := now.Add(-wait).Sub(p.delayedAt)
	if gap > unbrokenGap {
		p.unbroken = pressureSample{start: now}
	}
	if gap > recurringGap {
		p.recurring = pressureSample{start: now}
	}
	p.delayedAt = now
}

// stored adds an acknowledged request to the throughput measurement. It returns the measured bytes per second if a
// split would relieve the partition of a limit on messages per second. It returns 0 otherwise, and until the
// measurement is complete.
func (p *pressure) stored(now time.Time, a acknowledgement, writeSpeed int64) (heldBackAt int64) {
	// Count the request before p.delayed can start a new throughput measurement, because the request belongs to the old
	// one.
	p.unbroken.add(a)
	p.recurring.add(a)
	if a.delayedSends() {
		p.delayed(now, a.quotaWait)
	}
	if now.Sub(p.delayedAt) > unbrokenGap {
		return 0
	}

	if p.delayedAt.Sub(p.unbroken.start) >= sustainedSpan {
		p.sustainedAt = p.delayedAt
		p.byMessageRate = p.unbroken.atMessageRate(now, p.leastRate, writeSpeed)
	}

	sample, complete := p.takeSample(now)
	if !complete || !sample.divisible || !sample.atMessageRate(now, p.leastRate, writeSpeed) {
		return 0
	}
	return int64(sample.perSecond(now, sample.bytes))
}

// delayedSends reports whether a quota of the server has delayed a request from Pool.Write. A cluster
// reports short waits even within its quotas.
func (a *acknowledgement) delayedSends() bool {
	return !a.lane && (a.quotaWait >= longQuotaWait || a.quotaWait > a.took/2)
}

// takeSample returns the throughput sample if throttling has lasted long enough, and then begins the next sample.
func (p *pressure) takeSample(now time.Time) (sample pressureSample, complete bool) {
	switch {
	case p.delayedAt.Sub(p.unbroken.start) >= unbrokenSpan:
		sample = p.unbroken
		p.unbroken = pressureSample{start: now}
	case p.delayedAt.Sub(p.recurring.start) >= recurringSpan:
		sample = p.recurring
	default:
		return sample, false
	}

	// Always restart the long-term measurement. It includes the pauses between bursts, so it would later report a lower
	// throughput than was just measured.
	p.recurring = pressureSample{start: now}
	return sample, true
}

// pressureSample is what a partition has stored since throttling began.
type pressureSample struct {
	start       time.Time
	sends       int64
	bytes       int64     // as the server counts them, including moves and SNS deliveries
	producer    *producer // producer of the last send
	divisible   bool      // the sends have used several producers, which a split needs
	quotaWaited bool      // the server has delayed a send
}

func (s *pressureSample) add(a acknowledgement) {
	s.bytes += a.bytes - a.messages*(messageOverhead-storedOverhead)
	if a.lane {
		return
	}

	s.sends += a.messages
	s.quotaWaited = s.quotaWaited || a.delayedSends()
	s.divisible = s.divisible || (s.producer != nil && s.producer != a.producer)
	s.producer = a.producer
}

func (s *pressureSample) perSecond(now time.Time, amount int64) float64 {
	return float64(amount) / now.Sub(s.start).Seconds()
}

// atMessageRate reports whether a limit on messages per second, and not the write quota, explains the delays.
func (s *pressureSample) atMessageRate(now time.Time, leastRate float64, writeSpeed int64) bool {
	manyMessages := leastRate > 0 && s.perSecond(now, s.sends) >= leastRate
	atWriteSpeed := s.quotaWaited && s.perSecond(now, s.bytes) >= fullSpeedShare*float64(writeSpeed)
	return manyMessages && !atWriteSpeed
}
