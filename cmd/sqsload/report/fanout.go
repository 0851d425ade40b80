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
	filteredMSTarget = 1   // CPU time of a publication that matches one filter
	bodyFilterTarget = 3   // CPU time of routing by body, relative to routing by attribute
	idleMiBTarget    = 20  // extra memory of the idle subscriptions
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

// Filters is the cost of a topic with many subscriptions, of which one matches the publications.
type Filters struct {
	Subscriptions int `json:"subscriptions"`
	// The extra amounts compare the idle server with the same server at one subscription.
	ExtraBytes     int64          `json:"extra_resident_bytes"`
	ExtraLiveBytes int64          `json:"extra_live_bytes"` // heap and stacks after a garbage collection
	ExtraStreams   int64          `json:"extra_streams"`
	Loads          []FilteredLoad `json:"loads"`
	// The server's CPU time per JSON message of 10 KB, with filters on the attributes and on the body.
	ByAttributeMicros float64 `json:"by_attribute_cpu_us_per_call"`
	ByBodyMicros      float64 `json:"by_body_cpu_us_per_call"`
}

// FilteredLoad is the server's CPU time per publication at one rate.
type FilteredLoad struct {
	PerSecond    int     `json:"per_second"`
	ServerMicros float64 `json:"server_cpu_us_per_call"`
}

// filters formats the filter benchmark, if it has run.
func (b *Bench) filters() string {
	f := b.Filters
	if f == nil {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintf(t, "\n%d subscriptions with filters\tmeasured\ttarget\t\n", f.Subscriptions)
	fmt.Fprintf(t, "idle: extra resident memory, MiB\t%.1f\t%d\t\n", float64(f.ExtraBytes)/(1<<20), idleMiBTarget)
	fmt.Fprintf(t, "idle: extra live heap and stacks, MiB\t%.1f\t%d\t\n", float64(f.ExtraLiveBytes)/(1<<20), idleMiBTarget)
	fmt.Fprintf(t, "idle: extra streams\t%d\t0\t\n", f.ExtraStreams)
	for _, l := range f.Loads {
		fmt.Fprintf(t, "one matches, %d/s: server ms/publication\t%.2f\t%d\t\n", l.PerSecond, l.ServerMicros/1000, filteredMSTarget)
	}
	if f.ByAttributeMicros > 0 {
		fmt.Fprintf(t, "10 KB, by attribute: server ms/publication\t%.2f\t\t\n", f.ByAttributeMicros/1000)
		fmt.Fprintf(t, "10 KB, by body: relative to that\t%.2f\t%d\t\n", f.ByBodyMicros/f.ByAttributeMicros, bodyFilterTarget)
	}
	return align(t.String())
}
