package consumer_test

import (
	"slices"
	"testing"
	"time"
)

const (
	// leastRate is the share of the ideal rate, or of what the read quota allows, that the consumer must reach.
	leastRate = 0.7
	// A group may wait waitFactor times as long as in the ideal queue, plus waitMargin, plus the time to read the log.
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
	ideal, actual []time.Duration
	inTurns       [][]time.Duration // of the ideal queue in its other orders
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

// checkRate compares how long the queues take for nine tenths of the healthy messages. checkWaits covers the rest.
func (c *comparison) checkRate(t *testing.T) {
	start := c.w.workersStart()
	possible := c.reachTimes()
	for id, reached := range possible {
		possible[id] = max(c.ideal[id], reached)
	}

	actual := c.healthy(c.actual)
	count := len(actual) * 9 / 10
	took := actual[count] - start
	want := c.healthy(possible)[count] - start
	rate := want.Seconds() / took.Seconds()
	t.Logf("rate %.2f: %d messages took %v, and ideally %v", rate, count, took.Round(time.Second), want.Round(time.Second))
	if rate < leastRate {
		t.Errorf("the rate is below %v", leastRate)
	}
}

// wait returns how long a job was due while the workers were running.
func (c *comparison) wait(j job, served []time.Duration) time.Duration {
	return served[j.id] - max(j.sent+j.delay, c.w.workersStart())
}

// checkWaits compares the longest wait in each healthy group.
func (c *comparison) checkWaits(t *testing.T) {
	healthy := slices.DeleteFunc(slices.Clone(c.jobs), func(j job) bool { return j.blocked })
	reads := c.readTimes()
	ideal := make([]time.Duration, c.w.groups)
	actual := make([]time.Duration, c.w.groups)
	read := make([]time.Duration, c.w.groups)
	for _, j := range healthy {
		ideal[j.group] = max(ideal[j.group], c.wait(j, c.ideal))
		for _, served := range c.inTurns {
			ideal[j.group] = max(ideal[j.group], c.wait(j, served))
		}
		actual[j.group] = max(actual[j.group], c.wait(j, c.actual))
		read[j.group] = max(read[j.group], reads[j.id])
	}

	for g := range actual {
		if most := waitFactor*ideal[g] + waitMargin + read[g]; actual[g] > most {
			t.Fatalf("group %d waited %.0f s, want at most %.0f s; ideally it waits %.0f s", g, actual[g].Seconds(), most.Seconds(), ideal[g].Seconds())
		}
	}
}
