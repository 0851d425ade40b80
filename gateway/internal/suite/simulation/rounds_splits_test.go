package simulation_test

import (
	"fmt"
	"slices"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
)

// roundSplits is how often the topics of a round split at most. That makes three generations of partitions.
const roundSplits = 2

// splitTopics splits every active partition of jobs, dead and the SNS topic. It returns false if no split is left.
func (r *round) splitTopics() bool {
	if r.splitsLeft == 0 {
		return false
	}
	r.splitsLeft--

	r.events.Notef("the topics split")
	for _, name := range []string{r.jobs, r.dead, entry.Topic(r.topic)} {
		topic := r.CatalogEntry(name).Topic
		for _, p := range r.DescribeYDBTopic(topic).GetPartitions() {
			if p.GetActive() {
				testcheck.Must(r.T, r.Control.Split(topic, p.GetPartitionId()))
			}
		}
	}
	return true
}

// spread leaves messages in every generation of partitions. Some groups are in all generations, and others only in the last
// one and in one of its ancestors. It calls beforeSplit when an ancestor has its messages.
func (r *round) spread(beforeSplit func()) {
	sendToGroupsOf := func(generation int) {
		r.send(r.jobs, r.newBatch(fmt.Sprint("generation", generation, "."), roundGroups)...)
	}

	r.create()
	for generation := range roundSplits {
		sendToGroupsOf(generation)
		beforeSplit()
		r.sendToEachGroup()
		r.produce()
	}
	for generation := range roundSplits {
		sendToGroupsOf(generation)
	}
}

func (r *round) split() func() {
	r.spread(func() {})
	return nil
}

// splitInFlight has workers hold messages of every ancestor.
func (r *round) splitInFlight() func() {
	var held []receipt
	r.spread(func() { held = append(held, slices.Concat(r.takeTogether(r.jobs)...)...) })
	return func() { r.letGo(held) }
}
