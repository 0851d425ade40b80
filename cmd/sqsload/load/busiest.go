package load

import (
	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/report"
)

// busiestGroup returns the busiest group's part of the connections' sends: at the target rate, or else at the measured one.
// It returns nil for a standard queue.
func (o *Options) busiestGroup(out *report.Run) *groups.Busiest {
	if !o.FIFO {
		return nil
	}

	rate := o.sqsRate() * float64(o.batch())
	switch {
	case o.Scenario == Drain:
		rate = out.Figure()
	case rate == 0:
		rate = out.Calls["send"].MessagesPerSecond
	}

	spread := groups.Spread{Queues: o.Queues, Groups: o.Groups, Skew: o.Skew}
	return groups.NewBusiest(spread.BusiestGroup(o.Instance, o.Instances), rate, out.StoredBytes())
}
