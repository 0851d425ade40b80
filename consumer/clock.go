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

// checkedNow is now, but fails if the machine must be recovered again before it takes another step.
func (c *machineClock) checkedNow() (int64, error) {
	now := c.now()
	if c.wasSet || c.source.Unverified() {
		return 0, errClockSet
	}
	return now, nil
}

// takeOver continues the times of a machine that was recovered from a journal, and reports whether it had to change any.
// former is the clock of the partition's previous loop, or nil. uptime is that of the process.
func (c *machineClock) takeOver(m *lease.Machine, recovery *journal.Recovery, former *machineClock, uptime time.Duration) (changed bool) {
	now := c.now()
	server := c.source.Server().UnixMilli()
	tolerance := clock.Tolerance.Milliseconds()

	ahead := writerLead(recovery, former, uptime, now, server)
	if ahead > tolerance || ahead < -tolerance {
		m.Rewind(ahead)
		changed = recovery.Wallclock > 0
	} else {
		c.last = max(now, recovery.Wallclock)
	}

	forgot := m.ForgetAfter(server + clockSlack.Milliseconds())
	return changed || forgot
}

// writerLead returns how much later than now it would be on the clock of a journal's last writer. All times are in ms.
func writerLead(recovery *journal.Recovery, former *machineClock, uptime time.Duration, now, server int64) (ahead int64) {
	tolerance := clock.Tolerance.Milliseconds()
	if former != nil && recovery.Wallclock <= former.last {
		ahead = former.at(time.Now()) - now
	}
	if recovery.Wallclock-ahead <= now+tolerance {
		return ahead
	}

	age := server - recovery.Written
	if age < -tolerance { // The server's clock was set back too, as on one machine. An earlier process wrote the record.
		age = uptime.Milliseconds()
	}
	return recovery.Wallclock + max(0, age) - now
}
