package report

import "fmt"

const (
	machineBusyShare = 0.9 // of the time of all cores, from which processes wait for one
	stalledShare     = 0.1 // of the time, from which sqsload's own delays distort the latencies
)

// Starvation returns a clause on how sqsload or its machine lacked CPU time, or "" if neither did.
func (r *Run) Starvation() string {
	if o := r.Operations; o != nil && o.CPUShare >= busyShare {
		return fmt.Sprintf("sqsload used %.0f%% of its cores", 100*o.CPUShare)
	}
	return r.Machine.starvation()
}

func (m Machine) starvation() string {
	switch {
	case m.Busy >= machineBusyShare:
		return fmt.Sprintf("the cores of sqsload's machine were %.0f%% busy", 100*m.Busy)
	case m.Stalled >= stalledShare:
		return fmt.Sprintf("sqsload waited for a core during %.0f%% of the time", 100*m.Stalled)
	case m.Busy == 0 && m.LoadAfter > float64(m.Cores): // The load average also covers the time before the run.
		return fmt.Sprintf("sqsload's machine had a load average of %.1f on %d cores", m.LoadAfter, m.Cores)
	}
	return ""
}

// SlowDeletes returns a clause if the median delete took clearly longer than the fastest one, as it does on an
// overloaded server. Otherwise it returns "".
func (r *Run) SlowDeletes() string {
	median := r.Calls["delete"].P50MS
	if r.Operations == nil || !waited(median, r.Operations.FastestDeleteMS) {
		return ""
	}
	fastest := r.Operations.FastestDeleteMS
	return fmt.Sprintf("the server took %.0f ms for the median delete, but only %.1f ms for the fastest",
		median, fastest)
}
