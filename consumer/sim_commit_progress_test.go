package consumer_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// commitWithin is how long commits may lag after the last effect of a fault.
const commitWithin = 30 * time.Second

// awaitCommits checks I21: within commitWithin after the faults have ended, every frontier partition of an
// open queue is committed to its durable offset. The clients must have stopped. A fault that was injected
// for a number of calls ends with its last hit.
func (w *world) awaitCommits() {
	if w.plan.namesAll {
		return // a server may hold or reject the commits of a session that names more than the frontier
	}
	began := time.Now()
	for _, q := range w.queues {
		q.lineage = w.describe(q.topic)
	}
	goals := make(map[string]int64)
	for {
		err := w.commitLag(goals)
		if err == nil {
			return
		}
		calm := min(time.Since(began), w.sinceLastHit())
		if calm > commitWithin || time.Since(began) > 10*commitWithin {
			c := check{w: w, h: w.h}
			c.violationAt("I21 commit progress", w.h.moment(), "%v after the faults, %v", calm, err)
			return
		}
		sleep(context.Background(), time.Second)
	}
}

// commitLag returns an error if a frontier partition is not committed to its durable offset. Expiry can move
// that offset every second while commits are lazy, so goals keeps the first one seen in a queue with a short retention.
func (w *world) commitLag(goals map[string]int64) error {
	var lag error
	for _, q := range w.queues {
		durable := w.durableOffsets(q)
		committed := w.h.committedOffsets(q)
		for _, p := range q.lineage {
			if !q.lineage.onFrontier(p.ID, committed) {
				continue
			}
			offset, served := durable[p.ID]
			if served && w.h.mayExpire(q) {
				name := q.journalName(p.ID)
				goals[name] = cmp.Or(goals[name], offset)
				offset = min(offset, goals[name])
			}
			if !served {
				lag = fmt.Errorf("partition %d of %s is not served", p.ID, q.name)
			} else if committed[p.ID] < offset {
				lag = fmt.Errorf("partition %d of %s is committed to %d, but finished to %d", p.ID, q.name, committed[p.ID], offset)
			}
		}
	}
	return lag
}

// mayExpire reports whether the simulation has changed the retention period of a queue.
func (h *history) mayExpire(q *simQueue) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.retained, func(r simRetention) bool { return r.queue == q })
}

// durableOffsets opens a queue on every gateway. It returns the offset below which each served partition is
// durably finished.
func (w *world) durableOffsets(q *simQueue) map[int64]int64 {
	ctx, cancel := context.WithTimeout(context.Background(), inspection)
	defer cancel()
	durable := make(map[int64]int64)
	for _, g := range w.gateways {
		for partition, offset := range g.queue(q).DurableOffsets(ctx) {
			durable[partition] = max(durable[partition], offset)
		}
	}
	return durable
}

// checkCommittedToEnd checks I21 for a drained queue, without relying on the state of a gateway. The drain
// ends with more than commitWithin of empty receives.
func (w *world) checkCommittedToEnd(q *simQueue) {
	if w.plan.namesAll {
		return
	}
	for _, p := range w.mustDescribe(ydb.DescribeRequest{Path: q.topic, Consumer: shared}).Partitions {
		if p.Committed < p.End {
			c := check{w: w, h: w.h}
			c.violation("I21 commit progress", []*simMessage{{queue: q}}, "after the drain, partition %d of %s is committed to %d of %d", p.ID, q.name, p.Committed, p.End)
			return
		}
	}
}
