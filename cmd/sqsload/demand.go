package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

const (
	// maxSuggested is the highest partition count that scale suggests for another test.
	maxSuggested = 1024
	// splitShare is the share of its write speed at which YDB splits a partition of a queue.
	splitShare = 0.8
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
	splitAt  float64 // this load's messages per second at which a partition splits; 0 if unknown

	storage string // sentences on the stored size of a message and of the load, or ""

	workers *workers // nil if no complete run has deleted a message
	lagging string   // the verdict on a group that its receivers cannot keep up with, or ""
	mayLag  bool     // The group would fall behind with the measured calls, but those were slower than usual.
}

// newDemand describes the load that the runs have in common. There is at least one run. untested has more partition
// counts that the caller will ask about.
func newDemand(runs []*report.Run, untested ...int) *demand {
	r := runs[0]
	d := &demand{rate: offered(r), others: suggestedCounts(max(r.Shards, 1))}

	counts := slices.Concat(untested, skippedCounts(runs))
	fastest := r
	for _, one := range runs {
		counts = append(counts, one.Partitions)
		if one.Figure() > fastest.Figure() {
			fastest = one
		}
	}

	spread := groups.Spread{Queues: max(r.Queues, 1), Groups: r.Groups, Skew: r.Skew}
	d.shares = spread.BusiestPartitions(append(counts, d.others...))
	switch stored := fastest.BusiestGroup; {
	case stored != nil: // The reports of earlier releases count only the bytes of the bodies.
		d.group = &groups.Busiest{Share: stored.Share, Messages: stored.Messages, Bytes: stored.Messages * fastest.StoredBytes()}
	case r.Groups > 0 && d.rate > 0: // Still earlier ones lack the group.
		d.group = groups.NewBusiest(spread.BusiestGroup(1, 1), d.rate, fastest.StoredBytes())
	}

	d.capacity = float64(r.WriteSpeed) / fastest.StoredBytes()
	d.splitAt = splitShare * d.capacity
	d.limit = "write speed of " + groups.ByteRate(float64(r.WriteSpeed))
	d.byBytes = true

	// Writes through the Topic API do not count toward the message rate.
	if sent := 1 - r.TopicShare(); r.MessageRate > 0 && r.MessageRate < sent*d.capacity {
		d.byBytes = false
		d.capacity = r.MessageRate / sent
		d.splitAt = min(d.splitAt, d.capacity)
		d.limit = fmt.Sprintf("message rate of about %.0f messages/s", r.MessageRate)
	}

	d.storage = strings.Join(sentences(fastest.Storage(), retainedStorage(fastest)), " ")
	d.workers = newWorkers(runs)
	if len(d.within(runs, 1)) > 0 {
		d.judgeGroup()
	}
	return d
}

// retainedStorage returns sentences on the storage that the load of a run takes, or "" if that is unknown.
func retainedStorage(r *report.Run) string {
	perSecond := offered(r) * r.StoredBytes()
	if perSecond <= 0 || r.Retention <= 0 {
		return ""
	}

	size := func(seconds float64) string { return humanize.IBytes(uint64(perSecond * seconds)) }
	return fmt.Sprintf("With the queue's YdbTopicRetentionSeconds of %d, the load takes about %s of storage before replication. "+
		"Each day of retention or of backlog takes %s.", r.Retention, size(float64(r.Retention)), size((24 * time.Hour).Seconds()))
}

// suggestedCounts returns every count that a gateway allows by default, and a few higher ones.
func suggestedCounts(shards int) (counts []int) {
	for n := shards; n <= defaultPartitionLimit; n += shards {
		counts = append(counts, n)
	}
	for n := shards; n <= maxSuggested; n *= 2 {
		if n > defaultPartitionLimit {
			counts = append(counts, n)
		}
	}
	return counts
}

// skippedCounts returns the counts that scale did not test.
func skippedCounts(runs []*report.Run) (counts []int) {
	for _, r := range runs {
		counts = append(counts, r.Skipped...)
	}
	return counts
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

// strain returns the load of the busiest partition as a fraction of the load that splits it, or 0 if that is unknown.
func (d *demand) strain(partitions int) float64 {
	if !d.known() {
		return 0
	}
	return d.shares[partitions] * d.rate / d.splitAt
}

// fewest returns the lowest count from minPartitions that leaves a reserve before a split, or 0 if none does.
func (d *demand) fewest(minPartitions int) int {
	for _, n := range d.others {
		if n >= minPartitions && d.strain(n) <= tightShare {
			return n
		}
	}
	return 0
}

// fits reports whether no partition is known to exceed its limit.
func (d *demand) fits(partitions int) bool { return d.utilization(partitions) <= 1 }

// within returns the runs whose busiest partition is not known to exceed a strain.
func (d *demand) within(runs []*report.Run, maxStrain float64) []*report.Run {
	return slices.DeleteFunc(slices.Clone(runs), func(r *report.Run) bool { return d.strain(r.Partitions) > maxStrain })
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

// advice says what to do about a load that fits into no tested count.
func (d *demand) advice() string {
	if hot := d.hotGroup(); hot != "" {
		return hot
	}

	if n := d.fewest(1); n > 0 {
		return fmt.Sprintf("Try --partitions %d, where %s.", n, d.busiest(n))
	}

	if d.group != nil && d.group.Messages > dominantShare*d.splitAt {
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
