package ydb

import (
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

// probeAfter is how long a stream may be silent before the server is probed. With
// ResponseTimeout and a reconnect it adds up to less than 15 s.
const probeAfter = 5 * time.Second

// Watchdog ends a stream on which silence is normal once it no longer responds to a probe. A
// healthy connection can carry a dead stream, so keepalive does not find these.
//
// Only time between Waiting and Heard counts as silence: a receiver that is busy elsewhere
// cannot see a response.
type Watchdog struct {
	probe    func() bool
	cancel   func()
	timeouts *Timeouts

	began   time.Time
	waiting atomic.Int64 // when the current receive began, as time since began; -1 outside one
	expired atomic.Bool

	mu     sync.Mutex
	timer  *time.Timer // nil once stopped
	probed time.Time   // when the last probe was sent
}

// NewWatchdog starts a Watchdog; Stop it. probe is called after each period of silence. It sends
// a request that the server must respond to, or returns false to skip this period, and must not
// block. cancel ends the stream.
func NewWatchdog(stream grpc.ClientStream, probe func() bool, cancel func()) *Watchdog {
	w := &Watchdog{probe: probe, cancel: cancel, timeouts: TimeoutsOf(stream), began: time.Now()}
	w.waiting.Store(-1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(probeAfter, w.check)
	return w
}

// Waiting is called before each receive.
func (w *Watchdog) Waiting() { w.waiting.Store(int64(time.Since(w.began))) }

// Heard is called after each receive, with its error. It returns that error, or ErrNoResponse if
// the Watchdog caused it.
func (w *Watchdog) Heard(err error) error {
	w.waiting.Store(-1)
	if err != nil && w.expired.Load() {
		return ErrNoResponse
	}
	return err
}

// Stop ends the Watchdog. Neither probe nor cancel runs after it returns.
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
	now, lastResponse := time.Now(), w.began.Add(time.Duration(since))
	next := probeAfter
	switch {
	case w.probed.After(lastResponse):
		if next = w.timeouts.Limit(lastResponse) - now.Sub(w.probed); next <= 0 {
			w.timeouts.Note(lastResponse)
			w.expired.Store(true)
			w.cancel()
			return
		}
	case now.Sub(lastResponse) < probeAfter:
		next -= now.Sub(lastResponse)
	case w.probe():
		w.probed, next = now, w.timeouts.Limit(lastResponse)
	}
	w.timer.Reset(next)
}
