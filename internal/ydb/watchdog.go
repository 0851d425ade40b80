package ydb

import (
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

// probeAfter is how long a stream may be silent before the server is probed. Including ResponseTimeout and a
// reconnect, a dead stream is replaced in less than 15 s.
const probeAfter = 5 * time.Second

// Watchdog probes a stream that has been idle for a while, and ends the stream if the probe gets no response. A
// healthy connection can carry a dead stream, so keepalive does not detect dead streams.
//
// Only time between the calls of Waiting and Heard counts as silence: a receiver that is busy elsewhere cannot see a
// response.
type Watchdog struct {
	hooks    watchdogHooks
	timeouts *Timeouts

	began   time.Time
	waiting atomic.Int64 // start of the current receive, relative to w.began; -1 between receives
	expired atomic.Bool

	mu     sync.Mutex
	timer  *time.Timer // nil once stopped
	probed time.Time   // when the last probe was sent
	// throttled means that the response to the last probe was overdue and watchdogHooks.Throttled attributed the
	// delay to a quota.
	throttled bool
}

// watchdogHooks connect a Watchdog to its stream. They must not block.
type watchdogHooks struct {
	// Probe is called after each period of silence. It sends a request that the server must respond
	// to, or returns false to skip this period.
	Probe func() bool
	// Throttled is called while the response to a probe is overdue, with the time since the probe.
	// The stream is kept for as long as it returns true.
	Throttled func(waited time.Duration) bool
	// Cancel ends the stream.
	Cancel func()
}

// newWatchdog starts a Watchdog. The caller must call Stop.
func newWatchdog(stream grpc.ClientStream, hooks watchdogHooks) *Watchdog {
	w := &Watchdog{hooks: hooks, timeouts: TimeoutsOf(stream), began: time.Now()}
	w.waiting.Store(-1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(probeAfter, w.check)
	return w
}

// Waiting is called before each receive.
func (w *Watchdog) Waiting() { w.waiting.Store(int64(time.Since(w.began))) }

// heard is called after each receive, with its error. It returns that error, or ErrNoResponse if
// the Watchdog caused it.
func (w *Watchdog) heard(err error) error {
	w.waiting.Store(-1)
	if err != nil && w.expired.Load() {
		return ErrNoResponse
	}
	return err
}

// Stop ends the Watchdog. No hook runs after it returns.
func (w *Watchdog) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

func (w *Watchdog) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return
	}
	since := w.waiting.Load()
	if since < 0 {
		w.timer.Reset(probeAfter)
		return
	}
	now := time.Now()
	lastResponse := w.began.Add(time.Duration(since))
	switch {
	case w.probed.After(lastResponse):
		w.checkProbe(now.Sub(w.probed), lastResponse)
	case now.Sub(lastResponse) < probeAfter:
		w.timer.Reset(probeAfter - now.Sub(lastResponse))
	case w.hooks.Probe():
		w.probed = now
		w.throttled = false
		w.timer.Reset(w.timeouts.Limit(lastResponse))
	default:
		w.timer.Reset(probeAfter)
	}
}

// checkProbe ends the stream if its probe has had no response for too long. w.mu is held.
func (w *Watchdog) checkProbe(waited time.Duration, lastResponse time.Time) {
	if left := w.timeouts.Limit(lastResponse) - waited; left > 0 {
		w.timer.Reset(left)
		return
	}
	if w.hooks.Throttled(waited) {
		w.throttled = true
		w.timer.Reset(probeAfter)
		return
	}
	if !w.throttled { // A timeout caused by a quota does not suggest that other sessions are dead.
		w.timeouts.Note(lastResponse)
	}
	w.expire()
}

// expire ends the stream with ErrNoResponse. It takes no lock.
func (w *Watchdog) expire() {
	w.expired.Store(true)
	w.hooks.Cancel()
}
