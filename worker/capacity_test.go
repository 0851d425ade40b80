package worker_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// Four Workers get as many long jobs as they have handlers.
func TestLongJobsAreShared(t *testing.T) {
	t.Parallel()
	for _, concurrency := range []int{1, 10} {
		bubbleCase(t, strconv.Itoa(concurrency), func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 4*concurrency)
			var j jobs

			for range 4 {
				s.run(worker.Options{QueueURL: url, Concurrency: concurrency, Handler: j.taking(20 * time.Second)})
				testcheck.Sleep(time.Second)
			}

			j.expect(t, 4*concurrency, 0)
		})
	}
}

// One job shows the Worker how long jobs take. Then a backlog of long jobs arrives.
func TestPrefetchFollowsTheHandlersSpeed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		firstJob, pause time.Duration
		prefetched      int
	}{
		"quick":                      {time.Millisecond, time.Second, 9}, // The rest of one batch.
		"too quick for the clock":    {0, time.Second, 9},
		"three per second":           {300 * time.Millisecond, time.Second, 3},
		"long":                       {3 * time.Second, 5 * time.Second, 0},
		"quick before an empty poll": {time.Millisecond, 30 * time.Second, 0},
	} {
		bubbleCase(t, name, func(_ *testing.T, s *stack) {
			url := s.create("q", nil)
			s.send(url, "first")
			var j jobs
			s.run(worker.Options{QueueURL: url, Concurrency: 1, Handler: func(ctx context.Context, m worker.Message) worker.Outcome {
				if m.Body == "first" {
					return j.taking(test.firstJob)(ctx, m)
				}
				return j.taking(10*time.Second)(ctx, m)
			}})
			testcheck.Sleep(test.pause)

			s.sendJobs(url, 10)
			testcheck.Sleep(time.Second)

			s.expect(url, strconv.Itoa(9-test.prefetched), strconv.Itoa(1+test.prefetched))
		})
	}
}

// measureQuickJobs runs n jobs of 1 ms at a round trip of 20 ms. The rate is per second of virtual time.
func (s *stack) measureQuickJobs(o worker.Options, n int) (rate float64, receives int) {
	s.t.Helper()
	s.sendJobs(o.QueueURL, n)
	client := s.recorder(20 * time.Millisecond)
	var j jobs
	o.Client = client
	o.Handler = j.taking(time.Millisecond)

	begin := time.Now()
	s.run(o)
	testcheck.Eventually(s.t, time.Minute, "all jobs have finished", func() bool { return int(j.finished.Load()) == n })

	rate = float64(n) / time.Since(begin).Seconds()
	receives = client.count(receiveAction)
	s.t.Logf("%.0f jobs per second with %d receives", rate, receives)
	return rate, receives
}

// Without prefetch, one handler would finish 25 jobs per second.
func TestQuickJobsKeepTheirBatches(t *testing.T) {
	t.Parallel()
	for _, concurrency := range []int{1, 2, 10} {
		bubbleCase(t, strconv.Itoa(concurrency), func(t *testing.T, s *stack) {
			const n = 300
			rate, receives := s.measureQuickJobs(worker.Options{QueueURL: s.create("q", nil), Concurrency: concurrency}, n)
			if rate < 150 || receives > n/4 {
				t.Errorf("%.0f jobs per second with %d receives, want at least 150 with at most %d", rate, receives, n/4)
			}
		})
	}
}

func TestReceiversMayUseThePrefetch(t *testing.T) {
	for receivers, valid := range map[int]bool{12: true, 13: false} {
		_, err := worker.New(worker.Options{
			Client: new(recorder), QueueName: "q.fifo", Handler: new(jobs).taking(0),
			Concurrency: 2, Prefetch: 10, Receivers: receivers,
		})
		if (err == nil) != valid {
			t.Errorf("%d receivers give the error %v, want at most 12 to be accepted", receivers, err)
		}
	}
}

// One receiver would fetch 50 messages per second.
func TestPrefetchAddsReceiversForSingleMessages(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		rate, _ := s.measureQuickJobs(worker.Options{QueueURL: s.createLimited("q.fifo", 3), Concurrency: 1, Prefetch: 10}, 100)
		if rate < 100 {
			t.Errorf("%.0f jobs per second, want at least 100", rate)
		}
	})
}

func TestPrefetchSparesTheSuccessorsOfAPoisonMessage(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 3)
		s.sendGroup(url, "g", "poison", "1", "2", "3")
		seen := newJournal()

		s.run(worker.Options{QueueURL: url, Prefetch: 1, Receivers: 1, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			seen.add(m)
			if m.Body == "poison" {
				return worker.Retry()
			}
			return worker.Ack()
		}})
		testcheck.Sleep(time.Minute)

		if got, want := seen.bodies(), "poison poison poison 1 2 3"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
	})
}
