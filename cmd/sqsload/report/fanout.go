package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// The targets of the fan-out benchmark.
const (
	publishCPUTarget = 1.2 // Publish without subscriptions, relative to SendMessage
	fanOutQueues     = 10  // the row that fanOutCPUTarget applies to
	fanOutCPUTarget  = 3   // Publish and delivery, relative to SendMessage
	deliveryTarget   = 2   // round trips that delivery adds
)

// FanOut is one row of the fan-out benchmark. The first row is SendMessage, which the others are
// compared with.
type FanOut struct {
	Action string `json:"action"`
	Queues int    `json:"queues"` // that receive each message
	// PerSecond and ServerMicros count calls, from the first request until every queue has every message.
	PerSecond    float64 `json:"per_second"`
	ServerMicros float64 `json:"server_cpu_us_per_call"`
	// RoundTrips is the median time from the request until the long poll of the last queue has
	// returned the message. It is 0 without queues.
	RoundTrips float64 `json:"round_trips,omitempty"`
	LatencyMS  float64 `json:"latency_ms,omitempty"` // of one round trip
}

// MedianFanOut returns the run of a row with the server's median CPU time.
func MedianFanOut(runs []FanOut) FanOut {
	return median.LowBy(runs, func(f FanOut) float64 { return f.ServerMicros })
}

// fanOut formats the fan-out benchmark, if it has run.
func (b *Bench) fanOut() string {
	if len(b.FanOut) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintln(t, "\nSNS fan-out\tqueues\tcalls/s\tserver us/call\tCPU / SendMessage\ttarget\tround trips until received\tadded by delivery\ttarget\t")
	send := b.FanOut[0]
	for i, f := range b.FanOut {
		var cpuTarget, trips, added, addedTarget string
		if f.Queues == 0 {
			cpuTarget = fmt.Sprint(publishCPUTarget)
		} else {
			trips = fmt.Sprintf("%.2f", f.RoundTrips)
		}
		if f.Queues == fanOutQueues {
			cpuTarget = fmt.Sprint(fanOutCPUTarget)
		}
		if i > 0 && f.Queues > 0 {
			added = fmt.Sprintf("%.2f", f.RoundTrips-send.RoundTrips)
			addedTarget = fmt.Sprint(deliveryTarget)
		}
		fmt.Fprintf(t, "%s\t%d\t%.0f\t%.1f\t%s\t%s\t%s\t%s\t%s\t\n", f.Action, f.Queues, f.PerSecond, f.ServerMicros,
			multiple(f.ServerMicros, send.ServerMicros), cpuTarget, trips, added, addedTarget)
	}
	return align(t.String())
}
