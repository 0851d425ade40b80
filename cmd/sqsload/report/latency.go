package report

import (
	"fmt"
	"strings"
)

// RoundTrips is the median duration of an operation, in round trips to the topic server.
type RoundTrips struct {
	Operation string  `json:"operation"`
	LatencyMS float64 `json:"latency_ms"` // of one round trip
	Measured  float64 `json:"round_trips"`
	Target    float64 `json:"target"`
}

// Distant is a run on one queue with a distant topic server.
type Distant struct {
	LatencyMS float64 `json:"latency_ms"` // of one round trip
	// Ceiling is the rate in messages per second if each call took exactly one round trip.
	Ceiling float64 `json:"ceiling"`
	Run     *Run    `json:"run"`
}

// roundTrips formats the table of round trips, if they were measured.
func (b *Bench) roundTrips() string {
	if len(b.RoundTrips) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintf(t, "\ntopic server %g ms away\tp50 ms\tround trips\ttarget\t\n", b.RoundTrips[0].LatencyMS)
	for _, r := range b.RoundTrips {
		fmt.Fprintf(t, "%s\t%.1f\t%.2f\t%g\t\n", r.Operation, r.Measured*r.LatencyMS, r.Measured, r.Target)
	}
	return align(t.String())
}

// distant formats the throughput with a distant topic server, if it was measured.
func (b *Bench) distant() string {
	if len(b.Distant) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintln(t, "\none queue\tround trip ms\tconnections\tmessages/s\tceiling\tratio\tCPU used\terrors\t")
	for _, d := range b.Distant {
		r := d.Run
		cpu := r.Client.CPUSeconds
		if r.Server != nil {
			cpu += r.Server.CPUSeconds
		}
		label := Figure{Name: r.Scenario, Scenario: r.Scenario}.label()
		fmt.Fprintf(t, "%s\t%g\t%d\t%.0f\t%.0f\t%s\t%s\t%d\t\n", label, d.LatencyMS, r.Connections,
			r.Figure(), d.Ceiling, multiple(r.Figure(), d.Ceiling), multiple(cpu, r.Seconds*float64(r.Machine.Cores)), r.TotalErrors())
	}
	return align(t.String())
}
