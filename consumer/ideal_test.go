package consumer_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testsize"
)

var (
	idealSeeds = flag.Uint64("ideal.seeds", 0, "number of workloads that are compared with an ideal queue; 0 selects the default seeds")
	idealFirst = flag.Uint64("ideal.first", 1, "seed of the first of those workloads")
)

// defaultSeeds include every kind of queue, messages that fail three times (2, 5, 9), and poison in front of other groups (597).
var defaultSeeds = []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 597}

// TestIdealQueue gives generated workloads to the consumer and to an ideal queue, and compares their rates and waits.
func TestIdealQueue(t *testing.T) {
	testsize.Large(t)
	var seeds []uint64
	for i := range *idealSeeds {
		seeds = append(seeds, *idealFirst+i)
	}
	if len(seeds) == 0 {
		seeds = defaultSeeds
	}

	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), generateWorkload(seed).compare)
	}
}

// TestIdealQueueCases does the same for workloads that each depend on one rule of the consumer.
func TestIdealQueueCases(t *testing.T) {
	testsize.Large(t)
	for name, w := range map[string]workload{
		"two poisoned groups": {
			kind: fifoQueue, partitions: 1, cache: 128 << 20, groups: 10, skew: lateGroups, burst: 4000, bodyBytes: 2000,
			workers: 1, work: 10 * time.Millisecond, poison: 2, failure: returnAtOnce, outage: true,
		},
		"many poison messages": {
			kind: standardQueue, partitions: 1, cache: 128 << 20, groups: 2, skew: evenGroups, burst: 6000, bodyBytes: 2000,
			workers: 1, work: 20 * time.Millisecond, poison: 2000, failure: timeOut, outage: true,
		},
		"FIFO backlog beyond the cache": {
			kind: fifoQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 10, skew: evenGroups, burst: 2000, bodyBytes: 50_000,
			workers: 10, work: 300 * time.Millisecond, outage: true,
		},
		"FIFO backlog with a slow group": {
			kind: fifoQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 10, skew: hotGroup, burst: 1500, bodyBytes: 50_000,
			workers: 10, work: 600 * time.Millisecond, outage: true,
		},
		"FIFO backlog with a slow group among many": {
			kind: fifoQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 30, skew: hotGroup, burst: 1500, bodyBytes: 50_000,
			workers: 30, work: 2 * time.Second, outage: true,
		},
		"poison that nearly fills a response": {
			kind: standardQueue, partitions: 2, cache: 128 << 20, groups: 2, skew: evenGroups, burst: 4000, bodyBytes: 200,
			workers: 1, work: 5 * time.Millisecond, poison: 9, failure: returnAtOnce, outage: true,
		},
		"FIFO backlog with failures": {
			kind: fifoQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 10, skew: evenGroups, burst: 1500, bodyBytes: 50_000,
			workers: 10, work: 300 * time.Millisecond, outage: true, poison: 2, flaky: 5, failures: 1, failure: timeOut,
		},
		"poison beside bodies that are read again": {
			kind: standardQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 2, skew: evenGroups, burst: 1000, bodyBytes: 50_000,
			workers: 1, work: 40 * time.Millisecond, poison: 200, failure: returnAtOnce, delay: 20 * time.Second, outage: true,
		},
		"poison beyond the cache": {
			seed: 1174, kind: fairQueue, partitions: 2, splits: 1, cache: 13 << 20, quota: true, groups: 4, skew: pairGroups, burst: 3145, bodyBytes: 16_000,
			workers: 4, work: 50 * time.Millisecond, poison: 1048, failure: returnAtOnce, outage: true,
		},
		"retries among poison beyond the cache": {
			seed: 5109, kind: fairQueue, partitions: 1, cache: 13 << 20, quota: true, groups: 4, skew: evenGroups, burst: 3145, bodyBytes: 16_000,
			workers: 4, work: 50 * time.Millisecond, poison: 1048, flaky: 5, failures: 3, failure: timeOut, outage: true, restart: burstTime,
		},
		"retries beside a noisy backlog": {
			kind: fairQueue, partitions: 1, cache: 13 << 20, unlimited: true, groups: 100, skew: noisyGroup, burst: 1600, bodyBytes: 50_000,
			workers: 6, work: 400 * time.Millisecond, flaky: 400, failures: 3, failure: putOff, outage: true,
		},
		"retries beside a noisy backlog after a restart": {
			kind: fairQueue, partitions: 1, cache: 13 << 20, unlimited: true, groups: 100, skew: noisyGroup, burst: 1600, bodyBytes: 50_000,
			workers: 6, work: 400 * time.Millisecond, flaky: 400, failures: 3, failure: putOff, outage: true, restart: burstTime + steadyTime/2,
		},
		"neighbouring partitions": {
			kind: fairQueue, partitions: 16, cache: 128 << 20, groups: 3, skew: pairGroups, burst: 4000, bodyBytes: 200,
			workers: 4, work: 50 * time.Millisecond, outage: true,
		},
	} {
		t.Run(name, w.compare)
	}
}

func (w workload) compare(t *testing.T) {
	t.Log(w)
	synctest.Test(t, func(t *testing.T) {
		c := comparison{w: w, jobs: w.jobs()}
		c.ideal = runJobs(t, w, c.jobs, newIdealQueue(w, oldestFirst, nil), time.Hour)

		c.subject = openSubject(t, w)
		defer c.subject.s.close()
		limit := 2*slices.Max(c.healthy(c.ideal.served)) + 10*time.Minute
		c.actual = runJobs(t, w, c.jobs, c.subject, limit)
		t.Logf("read %d MiB", c.subject.s.control.ChargedReadBytes(topic)>>20)

		runIdeal := func(order idealOrder) jobResults {
			return runJobs(t, w, c.jobs, newIdealQueue(w, order, c.subject.partition), time.Hour)
		}
		c.similar = runIdeal(groupsInTurn)
		c.inTurns = []jobResults{runIdeal(partitionsInTurn), c.similar}
		if w.kind != fifoQueue && w.poison > 0 {
			c.similar = runIdeal(retriesFirst)
			c.inTurns = append(c.inTurns, c.similar)
		}

		c.checkRates(t)
		c.checkWaits(t)
		c.checkRetries(t)
	})
}
