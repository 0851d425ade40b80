package consumer_test

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// These are the sizes of a cluster, which the generated workloads do not scale down.
const (
	clusterBlob  = 8 << 20
	clusterSpeed = 1 << 20 // bytes per second that a partition accepts, which is half of its read quota
)

// The producers send a burst, and then go on at a rate that the workers can sustain.
const (
	burstTime  = 10 * time.Second
	steadyTime = 40 * time.Second
	sendEvery  = time.Second
)

type queueKind string

const (
	standardQueue queueKind = "standard"
	fairQueue     queueKind = "fair"
	fifoQueue     queueKind = "FIFO"
)

// groupSkew says how the messages are divided among the groups.
type groupSkew string

const (
	evenGroups groupSkew = "even"
	hotGroup   groupSkew = "hot"   // Group 0 has half of the messages, and its even share of the rest.
	lateGroups groupSkew = "late"  // Groups 0 and 1 have the whole burst, and the others have all later messages.
	pairGroups groupSkew = "pair"  // As lateGroups, but group 1 has only the last tenth of the burst.
	noisyGroup groupSkew = "noisy" // Group 0 has all but every twentieth message.
)

// failureStyle is what a worker does with a message that it cannot process.
type failureStyle string

const (
	returnAtOnce failureStyle = "returned"
	putOff       failureStyle = "put off"
	timeOut      failureStyle = "timed out"
)

// workload describes a queue, its producers and its workers.
type workload struct {
	seed uint64

	kind       queueKind
	partitions int // at the start
	splits     int // during the burst
	cache      int64
	quota      bool
	unlimited  bool // The gateway allows for a quota, but the cluster has none.

	groups    int
	skew      groupSkew
	burst     int           // messages
	bodyBytes int           // on average
	delay     time.Duration // of a FIFO queue; elsewhere, every fourth message has up to this delay

	workers  int
	work     time.Duration // for each message that succeeds
	poison   int           // This many of the first messages always fail.
	flaky    int           // About this many others fail before they succeed.
	failures int           // the most times that one of those fails
	failure  failureStyle

	outage  bool          // The workers start after the burst.
	restart time.Duration // when the gateway restarts; 0 = never
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// generateWorkload returns the workload of a seed.
func generateWorkload(seed uint64) workload {
	r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // not for security
	w := workload{
		seed:       seed,
		kind:       oneOf(r, standardQueue, fairQueue, fifoQueue, fifoQueue),
		partitions: oneOf(r, 1, 1, 1, 2, 16),
		splits:     oneOf(r, 0, 0, 0, 1, 3),
		cache:      oneOf[int64](r, 13, 13, 32, 128) << 20,
		quota:      oneOf(r, false, true, true),
		groups:     oneOf(r, 4, 10, 100),
		skew:       oneOf(r, evenGroups, evenGroups, hotGroup, lateGroups, pairGroups),
		bodyBytes:  oneOf(r, 2000, 16_000, 50_000),
		delay:      oneOf(r, 0, 0, 0, 20*time.Second),
		workers:    oneOf(r, 1, 4, 12),
		flaky:      oneOf(r, 0, 0, 5),
		failures:   3,
		failure:    oneOf(r, returnAtOnce, putOff, timeOut),
		outage:     oneOf(r, false, true, true),
		restart:    oneOf(r, 0, 0, burstTime, burstTime+steadyTime/2),
	}
	w.burst = min(4000, 6*clusterBlob/w.bodyBytes)

	w.poison = oneOf(r, 0, 0, 2, w.burst/3)
	if w.kind == fifoQueue {
		w.poison = min(w.poison, 2)
	}

	drainTime := oneOf(r, 10*time.Second, 40*time.Second, 100*time.Second)
	w.work = drainTime * time.Duration(w.workers) / time.Duration(w.burst)

	if w.kind != fifoQueue && w.poison == 2 {
		w.poison = oneOf(r, 2, 5, 9) // They fill only part of a response.
	}
	return w
}

func (w workload) String() string {
	return fmt.Sprintf("%s, %d partitions, %d splits, cache %d MiB, quota %v; %d %s groups, %d x %d B, delay %v; "+
		"%d workers, %v each, %d poison, %d flaky, %s; outage %v, restart %v",
		w.kind, w.partitions, w.splits, w.cache>>20, w.quota, w.groups, w.skew, w.burst, w.bodyBytes, w.delay,
		w.workers, w.work, w.poison, w.flaky, w.failure, w.outage, w.restart)
}

// overhead is what a worker needs for a batch apart from its work. It bounds the receives of all workers at 40 a second.
func (w workload) overhead() time.Duration { return time.Duration(w.workers) * 25 * time.Millisecond }

// batchTime is what a worker needs for a batch in which the given number of messages succeed.
func (w workload) batchTime(succeeded int) time.Duration {
	return w.overhead() + time.Duration(succeeded)*w.work
}

// hiddenTime is how long after its delivery a message that fails in such a batch is visible again.
func (w workload) hiddenTime(succeeded int) time.Duration {
	switch w.failure {
	case returnAtOnce:
		return w.batchTime(succeeded)
	case putOff:
		return w.batchTime(succeeded) + putOffTime
	case timeOut:
	}
	return w.visibility()
}

func (w workload) visibility() time.Duration { return 10*time.Second + 10*w.work }

// workersStart returns the time of the first receive.
func (w workload) workersStart() time.Duration {
	if w.outage {
		return burstTime
	}
	return 0
}

// job is a message of a workload. Its times count from the start of a run.
type job struct {
	id, group, bytes int
	key              float64 // in [0, 1); it selects the partition
	sent, delay      time.Duration
	poison           bool
	failures         int // before it succeeds
	// blocked means that it never succeeds, because it is poison or follows poison in a FIFO group.
	blocked bool
}

// jobs returns the messages in the order in which they are sent.
func (w workload) jobs() []job {
	r := rand.New(rand.NewPCG(w.seed, 1)) //nolint:gosec // not for security
	capacity := float64(w.workers) / (w.work + w.overhead()/10).Seconds()
	rate := min(0.4*capacity, 0.4*clusterSpeed/float64(w.bodyBytes), 25)
	steady := int(rate * steadyTime.Seconds())

	keys := []float64{3.5 / 16, 4.5 / 16} // Among 16 partitions, the first two groups are neighbours.
	for len(keys) < w.groups {
		keys = append(keys, r.Float64())
	}

	jobs := make([]job, w.burst+steady)
	for id := range jobs {
		j := job{id: id, group: w.groupOf(r, id), bytes: w.bodyBytes/2 + r.IntN(w.bodyBytes), poison: id < w.poison}
		if r.IntN(len(jobs)) < w.flaky {
			j.failures = 1 + id%w.failures
		}
		j.blocked = j.poison || (w.kind == fifoQueue && j.group < w.poison)

		j.key = keys[j.group]
		if w.kind == standardQueue {
			j.key = r.Float64()
			j.group = 0
		}

		j.sent = burstTime * time.Duration(id) / time.Duration(w.burst)
		if id >= w.burst {
			j.sent = burstTime + steadyTime*time.Duration(id-w.burst)/time.Duration(steady)
		}
		j.sent = j.sent.Truncate(sendEvery)

		if w.kind == fifoQueue {
			j.delay = w.delay
		} else if id%4 == 0 {
			j.delay = time.Duration(r.Float64() * float64(w.delay)).Truncate(time.Second)
		}
		jobs[id] = j
	}
	return jobs
}

func (w workload) groupOf(r *rand.Rand, id int) int {
	switch {
	case id < 2:
		return id
	case w.skew == evenGroups:
		return r.IntN(w.groups)
	case w.skew == hotGroup:
		return oneOf(r, 0, r.IntN(w.groups))
	case w.skew == noisyGroup && id%20 == 0:
		return 1 + r.IntN(w.groups-1)
	case w.skew == noisyGroup:
		return 0
	case id >= w.burst:
		return 2 + r.IntN(w.groups-2)
	case w.skew == lateGroups:
		return r.IntN(2)
	case id < w.burst*9/10:
		return 0
	}
	return 1
}
