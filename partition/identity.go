package partition

import (
	"math/rand/v2"
	"sync"
	"time"
)

// numberingStep bounds the random gap between the last sequence number of a producer ID and the
// first that a new producer uses. Sequence numbers end at 2^63.
const numberingStep = 1 << 40

// allowance is a token bucket that limits the rate of producer IDs that may be new to the server.
// The burst equals the rate.
type allowance struct {
	rate float64 // per second; 0 means unlimited

	mu   sync.Mutex
	left float64
	at   time.Time // when left was last updated
}

func (a *allowance) take() bool {
	if a.rate == 0 {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.left = min(a.rate, a.left+a.rate*now.Sub(a.at).Seconds())
	a.at = now
	if a.left < 1 {
		return false
	}
	a.left--
	return true
}

// giveBack returns the token taken for an ID that the server already knew.
func (a *allowance) giveBack() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left++
}

// identity returns the producer ID of the next session, or "" while the allowance is exhausted. An
// anonymous session costs the server nothing to open.
func (pr *producer) identity() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.named || pr.upgrading || pr.w.topic.pool.fresh.take() {
		return pr.id
	}
	return ""
}

// identify records the producer ID of the new session. No messages are in flight.
func (pr *producer) identify(id string, last int64) {
	pool := pr.w.topic.pool
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.anonymous, pr.upgrading = id == "", false
	pr.seq, pr.acked, pr.deleted = max(pr.seq, last), last, false
	if !pr.named && (id == "" || pool.opts.Name != "") {
		// A random gap tells our messages from those of another process with the same name or no ID.
		pr.seq += rand.Int64N(numberingStep)
	}
	if id == "" {
		pool.metrics.anonymous.Inc()
		return
	}
	if !pr.named && last > 0 {
		pool.fresh.giveBack()
	}
	pr.named = true
}

// sender returns the producer ID under which the messages in flight were sent.
func (pr *producer) sender() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.anonymous {
		return ""
	}
	return pr.id
}

// upgrade reports whether the anonymous session should be replaced by one with an ID. mu is held.
func (pr *producer) upgrade() bool {
	if !pr.upgrading && pr.w.topic.pool.fresh.take() {
		pr.upgrading = true
		pr.wakeUp()
	}
	return pr.upgrading
}

// upgradeAfterFailure reports whether an anonymous session has failed, and if so lets the producer use its ID regardless of the
// allowance. The status does not matter: a duplicate deduplication ID without a producer ID ends the session with
// UNAVAILABLE, as a restart does (YDB, write_session_actor.cpp ProcessWriteResponse).
func (pr *producer) upgradeAfterFailure(err error) bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if !pr.anonymous || isInit(err) {
		return false
	}
	pr.upgrading = true
	return true
}
