package main

import (
	"fmt"

	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/report"
)

// grownAdvice returns sentences on how to create a queue that carries a load from its start, if the run's queue had to
// grow for that load. held may be nil, and endpoints may be empty.
func grownAdvice(r *report.Run, held *course.Hold, endpoints string) []string {
	if held == nil || held.Final <= held.Initial || offered(r) == 0 {
		return nil
	}
	if r.Cut != "" {
		return nil // The queue might have grown further.
	}
	if r.Instance != 0 {
		return nil // Only the merged report has the whole load.
	}
	if held.Partitions == 0 {
		return []string{"The queue was still splitting. Run for longer to learn how many partitions it needs."}
	}

	// A new queue's shards have equal numbers of partitions.
	shards := max(r.Shards, 1)
	settled := (held.Partitions + shards - 1) / shards * shards

	sized := *r
	sized.Partitions = settled
	sized.Rate = r.Target()
	d := newDemand([]*report.Run{&sized})

	// A server that does not enforce the write speed holds the rate with too few partitions.
	if d.strain(settled) > tightShare {
		sized.Partitions = d.fewest(settled)
	}
	if sized.Partitions == 0 {
		return []string{d.advice()}
	}

	return append(d.remarks(&sized),
		fmt.Sprintf("To carry this load from the start, create the queue with %d partitions:", sized.Partitions),
		createCommand(&sized, endpoints, ""))
}
