package consumer_test

import (
	"slices"
	"testing"
	"time"
)

const (
	// leastRate is the share of the ideal rate, or of what the read quota allows, that the consumer must reach.
	leastRate = 0.7
	// leastEarlyRate applies to the first half of the messages under a quota. Until the backlog has been passed, the
	// readahead takes half of the quota (docs/limits.md).
	leastEarlyRate = 0.5
	// A group may wait waitFactor times as long as in the ideal queue, plus waitMargin, one round and the time for reads.
	waitFactor = 2
	waitMargin = 10 * time.Second
	// longestRead is what one read can cost: two blobs, at the whole read quota.
	longestRead = 2 * clusterBlob * time.Second / (2 * clusterSpeed)
)

// comparison holds the results of runJobs for both queues.
type comparison struct {
	w             workload
	jobs          []job
	subject       *subjectQueue
	ideal, actual jobResults
	inTurns       []jobResults // of the ideal queue in its other orders
	similar       jobResults   // of the order among those that is closest to the consumer's
}

// healthy returns the sorted times of the jobs that can succeed.
func (c *comparison) healthy(served []time.Duration) (times []time.Duration) {
	for _, j := range c.jobs {
		if !j.blocked {
			times = append(times, served[j.id])
		}
	}
	slices.Sort(times)
	return times
}

// readTimes returns for each job how long it takes to read the log up to it, in its partition and the ancestors of that.
func (c *comparison) readTimes() []time.Duration {
	times := make([]time.Duration, len(c.jobs))
	if !c.w.quota {
		return times
	}

	written := make([]int, len(c.subject.ranges))
	for _, j := range c.jobs {
		written[c.subject.partition[j.id]] += j.bytes
		for p, keys := range c.subject.ranges {
			if keys.has(j.key) {
				times[j.id] += time.Duration(written[p]) * time.Second / clusterSpeed
			}
		}
	}
	return times
}

// reachTimes returns for each job when the quota lets a drain reach it. To readTimes, it adds the two costs that
// docs/limits.md derives from the size of a read: that of a small share of the cache, and that of a new owner.
func (c *comparison) reachTimes() []time.Duration {
	written := make([]int, len(c.subject.ranges))
	for _, j := range c.jobs {
		written[c.subject.partition[j.id]] += j.bytes
	}

	backlogs := 0
	for _, bytes := range written {
		if bytes > clusterBlob {
			backlogs++
		}
	}
	share := float64(c.w.cache) / float64(max(1, backlogs))
	slowdown := max(1, longestRead.Seconds()*clusterSpeed/share)

	times := c.readTimes()
	for id, read := range times {
		if written[c.subject.partition[id]] <= clusterBlob {
			times[id] = c.w.workersStart() + read
			continue
		}

		times[id] = c.w.workersStart() + time.Duration(float64(read)*slowdown)
		if c.w.restart > 0 && times[id] > c.w.restart {
			times[id] += longestRead
		}
	}
	return times
}

// addBlockedTimes adds the failures in a FIFO group to the reachTimes of its jobs. A message cannot fail before it is reached, and
// its group is blocked until it is visible again (docs/guarantees.md).
func (c *comparison) addBlockedTimes(times []time.Duration) {
	if c.w.kind != fifoQueue {
		return
	}

	unblocked := make([]time.Duration, c.w.groups)
	for _, j := range c.jobs {
		times[j.id] = max(times[j.id], unblocked[j.group]) + time.Duration(j.failures)*c.w.hiddenTime(0)
		unblocked[j.group] = times[j.id]
	}
}

// checkRates compares how long the queues take for half and for nine tenths of the healthy messages. checkWaits covers the rest.
func (c *comparison) checkRates(t *testing.T) {
	early := leastRate
	if c.w.quota {
		early = leastEarlyRate
	}
	c.checkRate(t, 50, early)
	c.checkRate(t, 90, leastRate)
}

func (c *comparison) checkRate(t *testing.T, percent int, least float64) {
	start := c.w.workersStart()
	actual := c.healthy(c.actual.served)
	count := len(actual) * percent / 100
	took := actual[count] - start
	want := max(c.possibleTimes(c.ideal)[count], c.possibleTimes(c.similar)[count]) - start
	rate := want.Seconds() / took.Seconds()
	t.Logf("rate %.2f at %d%%: %d messages took %v, and ideally %v", rate, percent, count, took.Round(time.Second), want.Round(time.Second))
	if rate < least {
		t.Errorf("the rate at %d%% is below %v", percent, least)
	}
}

// possibleTimes returns the sorted times of an ideal queue's healthy jobs, delayed until the quota lets a drain reach them.
func (c *comparison) possibleTimes(ideal jobResults) []time.Duration {
	possible := c.reachTimes()
	c.addBlockedTimes(possible)
	for id, reached := range possible {
		possible[id] = max(ideal.served[id], reached)
	}
	return c.healthy(possible)
}

// round returns how long the workers need to give each group of a FIFO queue one turn, which is one batch.
//
// A group that becomes ready waits for those that were ready before it, which can be none or all of them. That depends
// on the moment, so each order of the ideal queue shows only one draw, and a group can be lucky in all of them.
func (c *comparison) round() (round time.Duration) {
	if c.w.kind != fifoQueue {
		return 0
	}

	sizes := make(map[int]int)
	for _, j := range c.jobs {
		if !j.blocked {
			sizes[j.group]++
		}
	}
	for _, size := range sizes {
		round += c.w.batchTime(10) * time.Duration(min(size, 10)) / 10
	}
	return round / time.Duration(c.w.workers)
}

// checkWaits compares the longest time for which a message of each healthy group was due while the workers were running.
func (c *comparison) checkWaits(t *testing.T) {
	c.checkLongest(t, "a message", c.actual, func(j job, r jobResults) time.Duration {
		return r.served[j.id] - max(j.sent+j.delay, c.w.workersStart())
	})
}

// checkRetries does the same for the waits after failures, which the backlog of their group would hide in checkWaits.
//
// The retry of a noisy tenant waits for the backlog that is left (docs/compatibility.md), so an early first delivery
// lengthens its wait. The time by which such a message succeeds earlier than in the ideal queue is therefore deducted.
func (c *comparison) checkRetries(t *testing.T) {
	credited := jobResults{retryWait: slices.Clone(c.actual.retryWait)}
	if c.w.kind == fairQueue {
		for id, served := range c.actual.served {
			credited.retryWait[id] -= max(0, c.ideal.served[id]-served)
		}
	}

	c.checkLongest(t, "a retry", credited, func(j job, r jobResults) time.Duration { return r.retryWait[j.id] })
}

// checkLongest compares the longest wait in each healthy group.
func (c *comparison) checkLongest(t *testing.T, what string, got jobResults, wait func(job, jobResults) time.Duration) {
	healthy := slices.DeleteFunc(slices.Clone(c.jobs), func(j job) bool { return j.blocked })
	reads := c.readTimes()
	ideal := make([]time.Duration, c.w.groups)
	actual := make([]time.Duration, c.w.groups)
	read := make([]time.Duration, c.w.groups)
	for _, j := range healthy {
		ideal[j.group] = max(ideal[j.group], wait(j, c.ideal))
		for _, results := range c.inTurns {
			ideal[j.group] = max(ideal[j.group], wait(j, results))
		}
		actual[j.group] = max(actual[j.group], wait(j, got))
		read[j.group] = max(read[j.group], reads[j.id])
	}

	t.Logf("%s waited up to %v, and ideally %v", what, slices.Max(actual).Round(time.Second), slices.Max(ideal).Round(time.Second))
	margin := waitMargin + c.round()
	for g := range actual {
		if maxWait := waitFactor*ideal[g] + margin + read[g]; actual[g] > maxWait {
			t.Errorf("%s of group %d waited %.0f s, want at most %.0f s; ideally it waits %.0f s", what, g, actual[g].Seconds(), maxWait.Seconds(), ideal[g].Seconds())
			return
		}
	}
}
