package depth

import (
	"cmp"
	"slices"
	"time"

	"sqsgate/gateway/catalog"
)

// partitionsPerReader limits the exported partitions of one consumer.
const partitionsPerReader = 10

// pendingPartition is a partition in which a reader has a backlog that it could be working on. If its offset stays the
// same, the reader is stuck. The alert rule compares the offsets, so it does not depend on any gateway's memory.
type pendingPartition struct {
	id int64
	// committed is the committed offset, not the first stored one, which also advances when messages expire.
	committed int64
	since     time.Time // of the first measurement with this offset
	age       time.Duration
}

// pendingPartitions returns a reader's pending partitions, the one with the longest time since its last commit first.
// earlier is the previous result.
func pendingPartitions(lag *catalog.Lag, earlier []pendingPartition, now time.Time) []pendingPartition {
	known := make(map[int64]pendingPartition)
	for _, p := range earlier {
		known[p.id] = p
	}
	oldest := make(map[string]time.Duration) // by read session
	for _, p := range lag.Partitions {
		if p.Reader != "" && len(p.WaitsFor) == 0 {
			oldest[p.Reader] = max(oldest[p.Reader], p.Age)
		}
	}

	var pending []pendingPartition
	for _, p := range lag.Partitions {
		// YDB sends a session its oldest messages first, so a newer backlog can get no turn while the reader catches up.
		awaitsTurn := p.Read <= p.Next && p.Age < oldest[p.Reader]
		if p.Uncommitted == 0 || len(p.WaitsFor) > 0 || awaitsTurn {
			continue
		}

		next := pendingPartition{id: p.ID, committed: p.Committed, since: now, age: p.Age}
		if before, found := known[p.ID]; found && before.committed == p.Committed {
			next.since = before.since
		}
		pending = append(pending, next)
	}
	slices.SortStableFunc(pending, func(a, b pendingPartition) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(b.age, a.age)) })
	return pending
}
