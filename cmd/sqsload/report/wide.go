package report

import (
	"fmt"
	"strings"
)

// Wide is one row of the benchmark of wide queues: a workload on several numbers of partitions.
type Wide struct {
	Queue     string      `json:"queue"` // standard, groups or fifo
	Scenario  string      `json:"scenario"`
	LatencyMS float64     `json:"latency_ms"`
	Costs     []WidthCost `json:"costs"` // the fewest partitions first
}

// Name returns the name by which --only selects the row.
func (w *Wide) Name() string {
	return fmt.Sprintf("%s-%gms-%s", w.Queue, w.LatencyMS, ShownName(w.Scenario))
}

// WidthCost is what a message costs in a queue with Run.Partitions partitions.
type WidthCost struct {
	GatewayMicros float64 `json:"gateway_cpu_us_per_message"`
	StorageMicros float64 `json:"storage_cpu_us_per_message"`
	// Writes counts the requests that store messages or append to the queue's journal.
	Writes float64 `json:"write_requests_per_message"`
	Run    *Run    `json:"run"`
}

// wide formats the benchmark of wide queues, if it has run.
func (b *Bench) wide() string {
	if len(b.Wide) == 0 {
		return ""
	}

	t := new(strings.Builder)
	partitions := b.Wide[0].figures("%.0f", func(c WidthCost) float64 { return float64(c.Run.Partitions) })
	fmt.Fprintf(t, "\n%s partitions\tmessages/s\tgateway us/message\tstorage us/message\twrite requests/message\t\n", partitions)
	for _, w := range b.Wide {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t\n", w.Name(),
			w.figures("%.0f", func(c WidthCost) float64 { return c.Run.Figure() }),
			w.figures("%.0f", func(c WidthCost) float64 { return c.GatewayMicros }),
			w.figures("%.0f", func(c WidthCost) float64 { return c.StorageMicros }),
			w.figures("%.2f", func(c WidthCost) float64 { return c.Writes }))
	}
	return align(t.String())
}

// figures lists one figure of each number of partitions.
func (w *Wide) figures(format string, figure func(WidthCost) float64) string {
	var all []string
	for _, c := range w.Costs {
		all = append(all, fmt.Sprintf(format, figure(c)))
	}
	return strings.Join(all, " / ")
}
