package consumer

import (
	"errors"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/clock"
)

// errClockSet ends a loop whose times are no longer those of the process's clock. The next loop converts them.
var errClockSet = errors.New("the clock was set")

// machineClock is the time of a machine, in ms since the epoch. It never goes back. It follows the small changes of the
// process's clock, and runs on as before after a large one.
type machineClock struct {
	source *clock.Clock
	lead   time.Duration // over the steady time
	last   int64         // the latest result of now
	// wasSet means that the source has had a large change.
	wasSet bool
}

func newMachineClock(source *clock.Clock) machineClock {
	return machineClock{source: source, lead: source.Lead()}
}

func (c *machineClock) now() int64 {
	if lead := c.source.Lead(); (lead - c.lead).Abs() > clock.Tolerance {
		c.wasSet = true
	} else {
		c.lead = lead
	}

	c.last = max(c.last, c.at(time.Now()))
	return c.last
}

// at converts a result of time.Now. Unlike now, it can go back a little.
func (c *machineClock) at(t time.Time) int64 {
	return time.Unix(0, clock.Steady(t)).Add(c.lead).UnixMilli()
}

// isOutdated reports whether the machine must be recovered again before it takes another step.
func (c *machineClock) isOutdated() bool {
	c.now()
	return c.wasSet || c.source.Unverified()
}

// takeOver continues the times of a machine that was recovered from a journal, and reports whether it had to change any.
// former is the clock of the previous loop, if that has just ended because the clock was set.
func (c *machineClock) takeOver(m *lease.Machine, recovery *journal.Recovery, former *machineClock) (changed bool) {
	now := c.now()
	server := c.source.Server().UnixMilli()

	// This is the time that the journal's last writer would have now.
	theirs := recovery.Wallclock + max(0, server-recovery.Written)
	if recovery.Written == 0 {
		theirs = recovery.Wallclock
	}
	if former != nil {
		theirs = max(theirs, former.at(time.Now()))
	}

	if ahead := theirs - now; ahead > clock.Tolerance.Milliseconds() {
		m.Rewind(ahead)
		changed = recovery.Wallclock > 0
	} else {
		c.last = max(now, recovery.Wallclock)
	}

	forgot := m.ForgetAfter(server + clockSlack.Milliseconds())
	return changed || forgot
}
