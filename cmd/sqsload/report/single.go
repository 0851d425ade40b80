package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// Single is one row of the benchmark with one connection.
type Single struct {
	Scenario string `json:"scenario"`
	InMemory bool   `json:"in_memory"`
	// BareHTTP and Syncs are the median rates of a bare HTTP server and of the disk, with one client.
	BareHTTP float64 `json:"bare_http_per_second"`
	Syncs    float64 `json:"fdatasync_per_second"`
	Runs     []*Run  `json:"runs"`

	machines []Limits // one for each run
}

// Name returns a name of the row that suits a file.
func (s *Single) Name() string {
	if s.InMemory {
		return "single-" + ShownName(s.Scenario) + "-memory"
	}
	return "single-" + ShownName(s.Scenario) + "-disk"
}

// Add adds a run and the measurement of the machine that preceded it.
func (s *Single) Add(run *Run, machine Limits) {
	s.Runs = append(s.Runs, run)
	s.machines = append(s.machines, machine)
	s.BareHTTP = median.LowBy(s.machines, func(l Limits) float64 { return l.Echo.PerSecond }).Echo.PerSecond
	s.Syncs = median.LowBy(s.machines, func(l Limits) float64 { return l.Sync.PerSecond }).Sync.PerSecond
}

// single formats the benchmark with one connection, if it has run.
func (b *Bench) single() string {
	if len(b.Single) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintln(t, "\none connection\tcalls/s\tserver us/call\tbare HTTP/s\tfdatasync/s\tcalls / bare HTTP\ttarget\tus/call above bare HTTP and a sync\ttarget\t")
	for _, s := range b.Single {
		middle := Figure{Runs: s.Runs}.Median()
		calls := float64(middle.TotalCalls) / middle.Seconds
		var ratioTarget, added, addedTarget string
		if !s.InMemory {
			added = fmt.Sprintf("%.0f", 1e6*(1/calls-1/s.BareHTTP-1/s.Syncs))
		}
		if s.Scenario == "send" && s.InMemory {
			ratioTarget = "0.70"
		} else if s.Scenario == "send" {
			addedTarget = "50"
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.1f\t%.0f\t%.0f\t%s\t%s\t%s\t%s\t\n", s.Name(), calls, middle.ServerMicros(), s.BareHTTP, s.Syncs, multiple(calls, s.BareHTTP), ratioTarget, added, addedTarget)
	}
	return align(t.String())
}
