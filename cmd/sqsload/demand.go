package main

import (
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

const (
	// maxSuggested is the highest partition count that scale suggests for another test.
	maxSuggested = 1024
	// dominantShare is the share of a partition from which one group explains that no count has a reserve.
	dominantShare = 0.8
)

// demand is what one load asks of a partition, at any partition count. It is calculated, so it also holds
// for a short run, and for a server that does not enforce the write speed.
type demand struct {
	rate   float64         // offered messages per second; 0 without a rate
	group  *groups.Busiest // nil without groups
	shares map[int]float64 // of the busiest partition, by partition count
	others []int           // the counts that may be suggested, in ascending order

	capacity float64 // this load's messages per second that a partition accepts; 0 if unknown
	limit    string  // names the limit that sets the capacity
	byBytes  bool    // that limit is the write speed

	lagging string // the verdict on a group that its receivers cannot keep up with, or ""
}

// newDemand describes the load that the runs have in common. There is at least one run.
func newDemand(runs []*report.Run) *demand {
	r := runs[0]
	d := &demand{rate: offered(r)}
	for n := max(r.Shards, 1); n <= maxSuggested; n *= 2 {
		d.others = append(d.others, n)
	}

	var counts []int
	fastest := r
	for _, one := range runs {
		counts = append(counts, one.Partitions)
		if one.Figure() > fastest.Figure() {
			fastest = one
		}
	}

	spread := groups.Spread{Queues: max(r.Queues, 1), Groups: r.Groups, Skew: r.Skew}
	d.shares = spread.BusiestPartitions(append(counts, d.others...))
	d.group = fastest.BusiestGroup
	if d.group == nil && r.Groups > 0 && d.rate > 0 { // The reports of earlier releases lack it.
		d.group = groups.NewBusiest(spread.BusiestGroup(1, 1), d.rate, payload.MeanBody(r.BodyLeast, r.BodyBytes))
	}

	d.capacity = float64(r.WriteSpeed) / messageBytes(r)
	d.limit = "write speed of " + groups.ByteRate(float64(r.WriteSpeed))
	d.byBytes = r.MessageRate == 0 || r.MessageRate >= d.capacity
	if !d.byBytes {
		d.capacity = r.MessageRate
		d.limit = fmt.Sprintf("message rate of about %.0f messages/s", r.MessageRate)
	}

	d.lagging = d.laggingGroup(d.within(runs, 1))
	return d
}

// known reports whether there are a rate and a limit to compare.
func (d *demand) known() bool { return d.rate > 0 && d.capacity > 0 }

// utilization returns the load of the busiest partition as a fraction of its limit, or 0 if that is unknown.
func (d *demand) utilization(partitions int) float64 {
	if !d.known() {
		return 0
	}
	return d.shares[partitions] * d.rate / d.capacity
}

// fits reports whether no partition is known to exceed its limit.
func (d *demand) fits(partitions int) bool { return d.utilization(partitions) <= 1 }

// within returns the runs whose busiest partition is not known to exceed a share of its limit.
func (d *demand) within(runs []*report.Run, share float64) []*report.Run {
	return slices.DeleteFunc(slices.Clone(runs), func(r *report.Run) bool { return d.utilization(r.Partitions) > share })
}

// busiest returns a clause on the busiest partition.
func (d *demand) busiest(partitions int) string {
	return fmt.Sprintf("the busiest partition gets %.0f%% of its %s", 100*d.utilization(partitions), d.limit)
}

// hotGroup returns the verdict on a group that exceeds a partition, and otherwise "".
func (d *demand) hotGroup() string {
	if !d.known() || d.group == nil || d.group.Messages <= d.capacity {
		return ""
	}
	return fmt.Sprintf("One group exceeds a partition, so more partitions cannot help: it needs %.0f%% of the %s.", 100*d.group.Messages/d.capacity, d.limit)
}

// laggingGroup returns a verdict if receivers cannot keep up with the busiest group in any run. A group with a
// small share can fall behind without missing a bound.
func (d *demand) laggingGroup(runs []*report.Run) string {
	if d.group == nil || d.rate == 0 {
		return ""
	}

	// The next receive of a group overlaps with the delete that unblocks it.
	maxRate := 0.0
	for _, r := range runs {
		if ms := r.Calls["delete"].P50MS; ms > 0 {
			maxRate = max(maxRate, payload.Messages(r.Scenario)/(r.Work+ms/1000))
		}
	}
	if maxRate == 0 || d.group.Messages <= maxRate {
		return ""
	}
	return fmt.Sprintf("The busiest group falls behind, and more partitions cannot help. It has one receiver at a time, "+
		"and the time to process and delete allows about %.1f of its %.1f messages/s.", maxRate, d.group.Messages)
}

// advice says what to do about a load that fits into no tested count.
func (d *demand) advice() string {
	if hot := d.hotGroup(); hot != "" {
		return hot
	}

	for _, n := range d.others {
		if d.utilization(n) <= tightShare {
			return fmt.Sprintf("Try --partitions %d, where %s.", n, d.busiest(n))
		}
	}

	if d.group != nil && d.group.Messages > dominantShare*d.capacity {
		return fmt.Sprintf("One group almost fills a partition, so more partitions hardly help: it needs %.0f%% of the %s.", 100*d.group.Messages/d.capacity, d.limit)
	}
	return fmt.Sprintf("Even %d partitions would leave no reserve.", maxSuggested)
}

// offered returns the messages per second that a run was to send, or 0 if its sends had no rate.
func offered(r *report.Run) float64 {
	if r.Scenario == string(load.Drain) {
		return 0
	}
	return r.Rate * payload.Messages(r.Scenario)
}

// messageBytes returns what the mean message of a run costs of the write speed.
func messageBytes(r *report.Run) float64 {
	return payload.MeanBody(r.BodyLeast, r.BodyBytes) + payload.MetadataBytes(r.FIFO)
}
