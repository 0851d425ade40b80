package sessions

import (
	"cmp"
	"context"
	"time"
)

const (
	// InitialLimit is where a budget's own limit begins. It suits a proxy that allows 100 streams per connection.
	InitialLimit = 64
	// spareStreams is how many streams the budget's own limit leaves for the application's calls.
	spareStreams = 100 - InitialLimit

	// A measurement fills a limited connection for a moment, so each one that finds too little room multiplies the pause
	// before the next one by pauseFactor.
	firstPause, longestPause = time.Second, time.Hour
	pauseFactor              = 4
)

// growth is the state of a budget's own limit. It is guarded by Budget.mu.
type growth struct {
	doublings int
	measuring bool
	pause     time.Duration
	notBefore time.Time // of the next measurement
}

func (g *growth) limit() int { return InitialLimit << g.doublings }

// grow doubles the budget's own limit for as long as sessions wait for it and the connection has room.
func (b *Budget) grow(ctx context.Context) {
	for {
		needed, ok := b.beginMeasurement()
		if !ok {
			return
		}
		b.endMeasurement(b.Room(ctx, needed), needed)
	}
}

// beginMeasurement returns the room that the next limit needs, if that should be measured now. The held slots do not count
// towards it, because their sessions may not be open yet.
func (b *Budget) beginMeasurement() (needed int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	g := &b.growth
	exhausted := len(b.waiting) > 0 && len(b.held) >= g.limit()
	if b.Room == nil || !exhausted || g.measuring || time.Now().Before(g.notBefore) {
		return 0, false
	}
	g.measuring = true
	return 2*g.limit() + spareStreams, true
}

func (b *Budget) endMeasurement(room, needed int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	g := &b.growth
	g.measuring = false
	switch room {
	case needed:
		g.doublings++
		b.grant()
	case 0: // In an outage, a measurement shows nothing and disturbs nobody.
		g.notBefore = time.Now().Add(firstPause)
	default:
		g.pause = min(cmp.Or(pauseFactor*g.pause, firstPause), longestPause)
		g.notBefore = time.Now().Add(g.pause)
	}
}

// Contended reports whether sessions wait for their turn, other than for a measurement.
func (b *Budget) Contended() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting) > 0 && !b.growth.measuring
}
