package partition

import (
	"math/rand/v2"
	"sync"
	"time"
)

// numberingStep is the range in which the first number of a producer lies above the last one of its
// id. Numbers end at 2^63.
const numberingStep = 1 << 40

// allowance is how many producer ids may be used that the server may not know: so many a
// second, and as many at once.
type allowance struct {
	rate float64 // 0 = any number

	mu   sync.Mutex
	left float64
	at   time.Time // when left was counted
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

// giveBack returns what was taken for an id that the server knew.
func (a *allowance) giveBack() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left++
}

// identity returns the producer id of the next session. It is empty while others use up the allowance: a
// session without an id costs the server nothing to open.
func (pr *producer) identity() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.named || pr.leaving || pr.w.topic.pool.fresh.take() {
		return pr.id
	}
	return ""
}

// identify notes under which id messages are sent from now on. Nothing is on the wire.
func (pr *producer) identify(id string, last int64) {
	pool := pr.w.topic.pool
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.anonymous, pr.leaving = id == "", false
	pr.seq, pr.acked, pr.deleted = max(pr.seq, last), last, false
	if !pr.named && (id == "" || pool.opts.Name != "") {
		// Numbers say whose message it is, should another process have the same name or none.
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

// sender is the producer id under which what is on the wire was sent.
func (pr *producer) sender() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.anonymous {
		return ""
	}
	return pr.id
}

// leave reports whether an anonymous session ends for one with an id. mu is held.
func (pr *producer) leave() bool {
	if !pr.leaving && pr.w.topic.pool.fresh.take() {
		pr.leaving = true
		pr.nudge()
	}
	return pr.leaving
}

// admit lets a producer whose anonymous session has failed have its id regardless of the allowance, and reports
// whether it was one. The status does not matter: a repeated deduplication id without a producer id ends the
// session with UNAVAILABLE, as a restart does (YDB, write_session_actor.cpp ProcessWriteResponse).
func (pr *producer) admit(err error) bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if !pr.anonymous || isInit(err) {
		return false
	}
	pr.leaving = true
	return true
}
