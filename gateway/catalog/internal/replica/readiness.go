package replica

import (
	"context"
	"errors"

	"sqsgate/gateway/catalog/internal/scheme"
)

var errStarting = errors.New("the catalog has not been read yet")

var errUnchecked = errors.New("the settings have not been checked against the catalog yet")

// admission blocks the use of the catalog until the gateway's queue root and default consumer are known to match the
// stored ones. Package admission makes that check. View.mu guards the last two fields.
type admission struct {
	logRead   chan struct{} // closed when the log has been read to its end once
	changed   chan struct{} // the recorded settings may have changed
	pending   error         // why the settings check has not passed; nil once it has
	following bool          // the log reader has reached the end of the log
}

func newAdmission() admission {
	return admission{logRead: make(chan struct{}), changed: make(chan struct{}, 1), pending: errUnchecked}
}

// notify makes the settings check compare the gateway's settings with the stored ones again.
func (a *admission) notify() {
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// Ready returns nil if the catalog log reader is connected and has reached the end of the log, and the settings match.
// Otherwise it returns the reason.
func (v *View) Ready() error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.down
}

// Admitted returns a channel that is closed when the log has been read and the gateway's settings
// match the stored ones. Until then no queue may be changed.
func (v *View) Admitted() <-chan struct{} { return v.caughtUp }

// IsAdmitted reports whether the catalog log has been read to its end once, and the settings match.
func (v *View) IsAdmitted() bool {
	select {
	case <-v.caughtUp:
		return true
	default:
		return false
	}
}

// Await waits until the catalog log has been read to its end once. After that, List and Select return a complete view
// as of some point in time, even if the server has become unreachable since. It returns ErrUnavailable if ctx ends
// first.
func (v *View) Await(ctx context.Context) error {
	if v.IsAdmitted() {
		return nil
	}
	select {
	case <-v.caughtUp:
		return nil
	case <-ctx.Done():
		cause := v.Ready()
		if cause == nil {
			cause = ctx.Err()
		}
		return scheme.Unavailable(cause)
	}
}

// SetPending sets the reason why the settings check has not passed, for Ready. It is nil once the check has passed.
func (l *Log) SetPending(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.admission.pending = err
	l.updateReady()
}

// updateReady makes Ready return the result of the settings check, once the catalog log has been read to its end. l.mu
// is held.
func (l *Log) updateReady() {
	if !l.admission.following {
		return
	}
	l.down = l.admission.pending
	if l.down == nil {
		l.metrics.ready.Set(1)
	}
}

// ReadOnce returns a channel that is closed when the log has been read to its end once.
func (l *Log) ReadOnce() <-chan struct{} { return l.admission.logRead }

// SettingsChanged returns a channel that receives when the recorded settings may have changed. It is for one reader.
func (l *Log) SettingsChanged() <-chan struct{} { return l.admission.changed }

// Admit ends the wait of Await, and lets the log write snapshots. Call it once, after SetPending(nil).
func (l *Log) Admit() {
	close(l.caughtUp)
	l.requestSnapshot()
}
