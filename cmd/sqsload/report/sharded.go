package report

import (
	"fmt"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/median"
)

// ShardedPartitions is the number of partitions in the benchmark of shards.
const ShardedPartitions = 32

// Sharded is one row of the benchmark of shards. A row with one gateway is the baseline of those that follow.
type Sharded struct {
	FIFO     bool `json:"fifo"`
	Gateways int  `json:"gateways"`
	Shards   int  `json:"shards"`
	// Micros holds each gateway's CPU time per message that was sent, received and deleted.
	Micros []float64 `json:"gateway_cpu_us_per_message"`
	Run    *Run      `json:"run"`
}

// Busiest returns the highest of Micros.
func (s *Sharded) Busiest() float64 { return slices.Max(s.Micros) }

// MedianSharded returns the run of a row in which the busiest gateway had the median CPU time.
// It returns a run with violations instead if there is one, so that none is hidden.
func MedianSharded(runs []Sharded) Sharded {
	for _, s := range runs {
		if s.Run.Broken() > 0 {
			return s
		}
	}
	return median.LowBy(runs, func(s Sharded) float64 { return s.Busiest() })
}

// sharded formats the benchmark of shards, if it has run.
func (b *Bench) sharded() string {
	if len(b.Sharded) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintf(t, "\none queue, %d partitions, batches of 10\tgateways\tshards\tmessages/s\tus/message at each gateway\tgain\t\n", ShardedPartitions)
	var single float64
	for _, s := range b.Sharded {
		kind := "standard"
		if s.FIFO {
			kind = "FIFO"
		}
		if s.Gateways == 1 {
			single = s.Busiest()
		}
		fmt.Fprintf(t, "%s\t%d\t%d\t%.0f\t%s\t%s\t\n", kind, s.Gateways, s.Shards, s.Run.Figure(),
			strings.Trim(fmt.Sprintf("%.1f", s.Micros), "[]"), multiple(single, s.Busiest()))
	}
	return align(t.String())
}
