package console

import "sqsgate/gateway/catalog"

// limits says which per-partition limits determine the capacity line in a queue's chart.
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

// capacity returns how many messages per second the queue could accept at the time of a sample, or nil if that is unknown.
// The write speed is divided by the average stored size of recent messages, so it counts only once the queue has had sends.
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
		flow := flowBetween(previous, s)
		if flow == nil && previous.at != 0 && s.since(previous) > maxRateSpan {
			add(previous.at + sampleInterval.Milliseconds())
		}

		values := []any{s.visible, s.inFlight, s.delayed, s.oldest}
		if s.sendsOnly {
			clear(values)
		}
		values = append(values, l.capacity(s))
		add(s.at, append(values, flow...)...)
		previous = s
	}

	for _, s := range splits {
		series["splits"] = append(series["splits"], [2]int64{s.at / 1000, s.active})
	}
	return series
}

// flowBetween returns the chart's "in", "out" and "rejected" rates between two samples, or nil if all are unknown. If a
// sample lacks the topic's offsets, "in" covers only the sends that gateways have reported.
func flowBetween(from, to sample) []any {
	span := to.since(from)
	if from.at == 0 || span <= 0 {
		return nil
	}
	perSecond := func(n uint32) float32 { return float32(float64(n) / span.Seconds()) }
	rejected := perSecond(to.rejected - from.rejected)

	if from.sendsOnly || to.sendsOnly {
		if span > maxRateSpan {
			return nil
		}
		return []any{perSecond(to.accepted - from.accepted), nil, rejected}
	}

	r, known := ratesBetween(from, to)
	if !known {
		return nil
	}
	return []any{float32(r.In), float32(r.Out), rejected}
}
