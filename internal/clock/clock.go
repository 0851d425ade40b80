package clock

import (
	"errors"
	"sync/atomic"
	"time"
)

// Tolerance is the largest difference between two times that needs no correction. Two gateways that are each within a
// second of the cluster, as the manual asks, can differ by that much.
const Tolerance = 2 * time.Second

// ErrUnmeasured is the error of an operation that needs the server's time while the write that measures it cannot succeed.
var ErrUnmeasured = errors.New("the gateway cannot compare its clock with the cluster's, because the database does not accept writes")

// Clock combines a gateway's wall clock with what the gateway has measured of the topic server's clock. It is safe for
// concurrent use. Like the zero value, a nil Clock is the system's clock, which the server shares.
type Clock struct {
	// Wall replaces time.Now as the wall clock. Tests set it.
	Wall func() time.Time
	// Remote means that the server has a clock of its own, which must be measured.
	Remote bool

	last atomic.Pointer[reading]
}

// reading is the result of a measurement. Its clocks are given as their leads over the steady time, so that they stay
// valid while time passes.
type reading struct {
	wall, server time.Duration
	latest       time.Duration // the upper bound of server
	// unknown means that the server reports no write times. The wall clock then stands in for its clock.
	unknown bool
}

// read returns the steady time, and the leads of both clocks over it.
func (c *Clock) read() (steady time.Time, r reading) {
	now := time.Now()
	steady = time.Unix(0, Steady(now))
	if c != nil && c.Wall != nil {
		now = c.Wall()
	}

	r.wall = now.Sub(steady)
	r.server = r.wall
	r.latest = r.wall
	if c == nil {
		return steady, r
	}

	if last := c.last.Load(); last != nil && !last.unknown {
		r.server = last.server
		r.latest = last.latest
	}
	return steady, r
}

// Now returns the earlier of the two clocks' times, so one clock that is ahead makes nothing end early.
// It goes back when either clock is set back.
func (c *Clock) Now() time.Time {
	steady, r := c.read()
	return steady.Add(min(r.wall, r.server))
}

// Lead returns how far Now is ahead of the steady time. It changes only when a clock is set or measured.
func (c *Clock) Lead() time.Duration {
	_, r := c.read()
	return min(r.wall, r.server)
}

// Server returns the time on the server's clock. Before the first measurement, that is the wall clock's.
func (c *Clock) Server() time.Time {
	steady, r := c.read()
	return steady.Add(r.server)
}

// Latest returns a time that the server's clock has not passed, so no existing message was written later. It is later
// than Server by at most the duration of a measurement.
func (c *Clock) Latest() time.Time {
	steady, r := c.read()
	return steady.Add(r.latest)
}

// IsFuture reports whether a time from the server's clock is yet to come, which means that the clock was ahead then.
func (c *Clock) IsFuture(t time.Time) bool { return t.After(c.Server().Add(Tolerance)) }

// Unverified reports whether a remote server's clock must be measured before anything depends on Now: it has never been,
// or the wall clock has been set since. The server's clock may then have been set too, as when both run on one machine.
func (c *Clock) Unverified() bool {
	if c == nil || !c.Remote {
		return false
	}

	last := c.last.Load()
	_, now := c.read()
	return last == nil || (now.wall-last.wall).Abs() > Tolerance
}
