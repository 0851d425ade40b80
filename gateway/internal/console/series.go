package console

import "sqsgate/gateway/catalog"

// limits says which limits of a partition make up the capacity of a queue.
type limits struct {
	messageRate int  // per second; 0 if there is none
	writeSpeed  bool // whether the write speed counts
}

func (c *Console) limitsOf(q *catalog.Queue) limits {
	if !q.FIFO {
		return limits{writeSpeed: true} // Even if it is not enforced, it decides when partitions split.
	}
	return limits{messageRate: c.opts.Gateway.FIFORate(), writeSpeed: !c.opts.WriteSpeedOff}
}

// capacity returns the messages per second that the partitions of a sample accept, or nil if that is unknown.
func (l limits) capacity(s sample) any {
	perPartition := float32(l.messageRate)
	if l.writeSpeed && s.atWriteSpeed > 0 && (perPartition == 0 || s.atWriteSpeed < perPartition) {
		perPartition = s.atWriteSpeed
	}
	if perPartition == 0 || s.active == 0 {
		return nil
	}
	return perPartition * float32(s.active)
}

// seriesOf returns the lines of the charts by name. A nil value is a gap. The entry "splits" has the time of each split
// in seconds, and the number of active partitions after it.
func seriesOf(points []sample, splits []split, l limits) map[string][]any {
	series := make(map[string][]any)
	add := func(at int64, values ...any) {
		values = append([]any{at / 1000}, values...)
		for i, name := range []string{"time", "visible", "inFlight", "delayed", "oldest", "capacity", "in", "out", "rejected"} {
			var value any
			if i < len(values) {
				value = values[i]
			}
			series[name] = append(series[name], value)
		}
	}

	var previous sample
	for _, s := range points {
		values := []any{s.visible, s.inFlight, s.delayed, s.oldest, l.capacity(s)}
		if r, known := ratesBetween(previous, s); known {
			rejected := float64(s.rejected-previous.rejected) / s.since(previous).Seconds()
			values = append(values, float32(r.In), float32(r.Out), float32(rejected))
		} else if previous.at != 0 && s.since(previous) > maxRateSpan {
			add(previous.at + sampleInterval.Milliseconds())
		}
		add(s.at, values...)
		previous = s
	}

	for _, s := range splits {
		series["splits"] = append(series["splits"], [2]int64{s.at / 1000, s.active})
	}
	return series
}
