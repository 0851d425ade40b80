package load

import (
	"sync"
	"time"
)

// stallProbe is how long a stallMeter sleeps at a time. It is far above the inaccuracy of an idle machine's timers.
const stallProbe = 50 * time.Millisecond

// stallMeter measures for how long this process could not run, by how late a timer wakes it. That also shows
// causes that leave the machine idle, such as the CPU quota of a container.
type stallMeter struct {
	end  chan struct{}
	done sync.WaitGroup

	slept, late time.Duration // slept includes late
}

// startStallMeter measures from the given time until stop is called.
func startStallMeter(from time.Time) *stallMeter {
	m := &stallMeter{end: make(chan struct{})}
	m.done.Go(func() {
		due := from.Add(stallProbe)
		timer := time.NewTimer(time.Until(due))
		defer timer.Stop()
		for {
			select {
			case <-m.end:
				return
			case <-timer.C:
			}

			now := time.Now()
			m.late += now.Sub(due)
			m.slept = now.Sub(from)
			due = now.Add(stallProbe)
			timer.Reset(stallProbe)
		}
	})
	return m
}

// stop returns the share of the time in which the process could not run, or 0 if that time is too short to tell.
func (m *stallMeter) stop() float64 {
	close(m.end)
	m.done.Wait()
	if m.slept < time.Second {
		return 0
	}
	return m.late.Seconds() / m.slept.Seconds()
}
