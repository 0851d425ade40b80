package load

import (
	"time"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// usage takes the CPU time of client and server over the measured period.
type usage struct {
	pid    int
	begun  chan struct{} // closed when the first values are taken
	timer  *time.Timer
	stalls *stallMeter

	before, after times
	resident      int64   // bytes of the server at the end
	stalled       float64 // share of the period
}

// times is the CPU time used so far.
type times struct {
	own, server time.Duration
	known       bool // the server's
	machine     process.Ticks
}

// startUsage takes the first values when the period begins.
func (r *run) startUsage(w period) *usage {
	u := &usage{pid: r.options.ServerPID(), begun: make(chan struct{}), stalls: startStallMeter(w.from)}
	u.timer = time.AfterFunc(time.Until(w.from), func() {
		u.before = u.now()
		close(u.begun)
	})
	return u
}

func (u *usage) now() (t times) {
	t.own = process.OwnCPU()
	t.machine = process.MachineTicks()
	if u.pid != 0 {
		t.server, t.known = process.CPU(u.pid)
	}
	return t
}

// stop takes the final values. Call it as soon as the workers reach the end of the period.
func (u *usage) stop() {
	u.stalled = u.stalls.stop()
	u.after = u.now()
	if u.after.known {
		u.resident, _ = process.Resident(u.pid)
	}
	if u.timer.Stop() { // the period never began
		u.before = u.after
		return
	}
	<-u.begun
}

// report omits a server that did not run for the whole period.
func (u *usage) report(out *report.Run) {
	out.Client = use(u.after.own-u.before.own, out.TotalCalls)
	out.Machine.Busy = u.after.machine.BusySince(u.before.machine)
	out.Machine.Stalled = u.stalled
	if used := u.after.server - u.before.server; u.before.known && u.after.known && used >= 0 {
		server := use(used, out.TotalCalls)
		server.ResidentBytes = u.resident
		out.Server = &server
	}
}

func use(cpu time.Duration, calls int64) report.Usage {
	u := report.Usage{CPUSeconds: cpu.Seconds()}
	if calls > 0 {
		u.CPUMicrosPerCall = float64(cpu.Microseconds()) / float64(calls)
	}
	return u
}
