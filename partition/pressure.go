package partition

import "time"

const (
	// heldBackSpan is how long a partition's sends must be delayed before Options.OnHeldBack is called. Splits
	// cannot be undone, so a burst must not cause one.
	heldBackSpan = 10 * time.Second
	// sustainedSpan is how long they must be delayed before Pool.LastDelayed reports it.
	sustainedSpan = 3 * time.Second
	// reliefSpan is how long no send may be delayed for the pressure to end.
	reliefSpan = 2 * time.Second

	// heldBackShare is the share of the message rate that a partition must accept for that rate to be what delays it.
	// It includes a server that allows half of the default rate, and excludes one that is merely slow.
	heldBackShare = 0.4
	// fullSpeedShare is the share of the write speed from which that speed is what delays a partition.
	fullSpeedShare = 0.9
	// storedOverhead estimates the bytes that the server counts for a message besides its data and metadata.
	storedOverhead = 64
)

// pressure measures what a partition stores while its sends wait or are rejected, because of the FIFO rate
// or a quota of the server. See ADR 54.
//
// It has no clock and no lock.
type pressure struct {
	// leastRate is the messages per second from which a message rate can be the limit. It is 0 unless the topic is FIFO.
	leastRate float64

	delayedUntil time.Time // the end of the last delay
	sample       pressureSample

	sustainedAt   time.Time // when the pressure had last gone on for sustainedSpan
	byMessageRate bool      // as of sustainedAt
}

// pressureSample is what a partition has stored under pressure, for up to heldBackSpan.
type pressureSample struct {
	start       time.Time
	sends       int64
	bytes       int64     // as the server counts them, including those of lanes
	producer    *producer // of the last send
	divisible   bool      // the sends have used several producers, which a split needs
	quotaWaited bool      // the server has delayed a send
}

// delayed records that a send is held up now, after it has already waited for wait.
func (p *pressure) delayed(now time.Time, wait time.Duration) {
	if now.Add(-wait).Sub(p.delayedUntil) > reliefSpan {
		p.sample = pressureSample{start: now}
	}
	p.delayedUntil = now
}

// stored records an acknowledgement. Once in each heldBackSpan in which a message rate has held the partition back,
// and in which a split would have helped, it returns the bytes per second that were stored. Otherwise it returns 0.
func (p *pressure) stored(now time.Time, a acknowledgement, writeSpeed int64) (heldBackAt int64) {
	// A request that begins a sample has used the quota before it, so the next step discards it.
	p.sample.add(a)
	if a.quotaWait > 0 && !a.lane {
		p.delayed(now, a.quotaWait)
	}

	lasted := p.delayedUntil.Sub(p.sample.start)
	if lasted < sustainedSpan || now.Sub(p.delayedUntil) > reliefSpan {
		return 0
	}

	seconds := now.Sub(p.sample.start).Seconds()
	bytesPerSecond := float64(p.sample.bytes) / seconds
	manyMessages := p.leastRate > 0 && float64(p.sample.sends)/seconds >= p.leastRate
	atWriteSpeed := p.sample.quotaWaited && bytesPerSecond >= fullSpeedShare*float64(writeSpeed)
	p.sustainedAt = p.delayedUntil
	p.byMessageRate = manyMessages && !atWriteSpeed
	if lasted < heldBackSpan {
		return 0
	}

	needsSplit := p.byMessageRate && p.sample.divisible
	p.sample = pressureSample{start: now}
	if !needsSplit {
		return 0
	}
	return int64(bytesPerSecond)
}

func (s *pressureSample) add(a acknowledgement) {
	s.bytes += a.bytes - a.messages*(messageOverhead-storedOverhead)
	if a.lane {
		return
	}

	s.sends += a.messages
	s.quotaWaited = s.quotaWaited || a.quotaWait > 0
	s.divisible = s.divisible || (s.producer != nil && s.producer != a.producer)
	s.producer = a.producer
}
