package consumer_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// jobQueue is what the clients of a workload need of a queue. Only send is not called concurrently with itself.
type jobQueue interface {
	// send is called every sendEvery, with the time since the start.
	send(now time.Duration, jobs []job)
	// receive leases up to ten messages. It waits for some time before it returns none.
	receive(ctx context.Context) []leasedJob
	delete(batch []leasedJob)
	hide(batch []leasedJob, d time.Duration)
}

type leasedJob struct {
	id     int
	handle string
}

const (
	putOffTime = 5 * time.Second
	// notServed is the time of a delivery that did not happen.
	notServed = 1000 * time.Hour
)

// jobResults is the outcome of a run. Its slices are indexed by job.
type jobResults struct {
	served    []time.Duration // the time of the delivery that succeeded
	retryWait []time.Duration // the longest time for which it was visible again after a failure of its own
}

// jobClients are the producer and the workers of one run.
type jobClients struct {
	t     *testing.T
	w     workload
	jobs  []job
	queue jobQueue
	began time.Time

	mu sync.Mutex
	jobResults
	failures map[int]int           // by job, how often it has failed
	due      map[int]time.Duration // by job, when it is visible again after a failure
	latest   map[int]int           // by group, the job that has succeeded last
	left     int                   // jobs that can still succeed
}

// runJobs runs a workload until all jobs that can succeed have done so, or until the limit.
func runJobs(t *testing.T, w workload, jobs []job, queue jobQueue, limit time.Duration) jobResults {
	c := &jobClients{
		t: t, w: w, jobs: jobs, queue: queue, began: time.Now(),
		failures: map[int]int{}, due: map[int]time.Duration{}, latest: map[int]int{},
	}
	c.retryWait = make([]time.Duration, len(jobs))
	c.served = slices.Repeat([]time.Duration{notServed}, len(jobs))
	for _, j := range jobs {
		if !j.blocked {
			c.left++
		}
	}

	ctx, stop := context.WithTimeout(t.Context(), limit)
	defer stop()
	var workers sync.WaitGroup
	for i := range w.workers {
		workers.Go(func() {
			testcheck.Sleep(w.workersStart() + time.Duration(i+1)*time.Millisecond)
			c.consume(ctx)
			stop()
		})
	}

	c.produce()
	workers.Wait()
	return c.jobResults
}

func (c *jobClients) produce() {
	rest := c.jobs
	for now := time.Duration(0); len(rest) > 0; now += sendEvery {
		testcheck.Sleep(now - time.Since(c.began))
		due := 0
		for due < len(rest) && rest[due].sent <= now {
			due++
		}
		c.queue.send(now, rest[:due])
		rest = rest[due:]
	}
}

func (c *jobClients) consume(ctx context.Context) {
	for ctx.Err() == nil {
		batch := c.queue.receive(ctx)
		if len(batch) == 0 {
			continue
		}

		succeeded, failed, finished := c.process(batch)
		if finished {
			return
		}
		testcheck.Sleep(c.w.batchTime(len(succeeded)))

		c.queue.delete(succeeded)
		switch c.w.failure {
		case returnAtOnce:
			c.queue.hide(failed, 0)
		case putOff:
			c.queue.hide(failed, putOffTime)
		case timeOut:
		}
	}
}

// process records the outcome of a batch. In a FIFO queue, a message fails with an earlier one of its group.
func (c *jobClients) process(batch []leasedJob) (succeeded, failed []leasedJob, finished bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	fifo := c.w.kind == fifoQueue
	now := time.Since(c.began)
	stopped := make(map[int]bool)
	var flaky []int
	for _, l := range batch {
		j := c.jobs[l.id]
		if due, ok := c.due[j.id]; ok {
			c.retryWait[j.id] = max(c.retryWait[j.id], now-due)
			delete(c.due, j.id)
		}

		fails := !j.poison && !stopped[j.group] && c.failures[j.id] < j.failures
		if fails {
			c.failures[j.id]++
			flaky = append(flaky, j.id)
		}
		if fails || j.poison || stopped[j.group] {
			stopped[j.group] = fifo
			failed = append(failed, l)
			continue
		}

		overtook := j.blocked || (fifo && j.id < c.latest[j.group])
		early := now <= j.sent+j.delay-time.Millisecond // The server rounds write times down.
		if overtook || early || c.served[j.id] != notServed {
			c.t.Errorf("%+v was delivered out of order, twice or too early, at %v", j, now)
		}
		c.served[j.id] = now
		c.latest[j.group] = j.id
		c.left--
		succeeded = append(succeeded, l)
	}

	for _, id := range flaky {
		c.due[id] = now + c.w.hiddenTime(len(succeeded))
	}
	return succeeded, failed, c.left == 0
}
