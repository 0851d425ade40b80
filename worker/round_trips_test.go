package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/internal/testing/testsize"
	"sqsgate/publisher"
	"sqsgate/worker"
)

const storageLatency = 20 * time.Millisecond

// backlog is a job for a Worker with 100 handlers that do nothing, and otherwise default options.
// A BulkHandler instead has the default Concurrency, and takes one round trip for each call.
type backlog struct {
	name, queue      string
	maxReceives      int
	messages, groups int
	batches          bool
	bulkSize         int
	goal             float64 // messages per round trip
}

var backlogs = []backlog{
	{name: "standard", queue: "q", messages: 3000, groups: 1000, goal: 35},
	{name: "fifo", queue: "q.fifo", messages: 3000, groups: 1000, goal: 35},
	{name: "fifo-redrive", queue: "q.fifo", maxReceives: 5, messages: 3000, groups: 1000, goal: 30},
	{name: "one-group", queue: "q.fifo", messages: 300, groups: 1, goal: 0.85},
	{name: "one-group-batches", queue: "q.fifo", messages: 300, groups: 1, batches: true, goal: 4},
	{name: "bulk-standard", queue: "q", messages: 10_000, groups: 1000, bulkSize: 100, goal: 100},
	{name: "bulk-standard-1000", queue: "q", messages: 10_000, groups: 1000, bulkSize: 1000, goal: 100},
	{name: "bulk-standard-redrive", queue: "q", maxReceives: 5, messages: 10_000, groups: 1000, bulkSize: 100, goal: 100},
	{name: "bulk-fifo", queue: "q.fifo", messages: 10_000, groups: 1000, bulkSize: 100, goal: 100},
	{name: "bulk-fifo-redrive", queue: "q.fifo", maxReceives: 5, messages: 3000, groups: 1000, bulkSize: 100, goal: 30},
	{name: "bulk-one-group", queue: "q.fifo", messages: 300, groups: 1, bulkSize: 100, goal: 1.5},
}

// BenchmarkRoundTrips drains backlogs through a gateway that is 20 ms from its topic server.
func BenchmarkRoundTrips(b *testing.B) {
	for _, job := range backlogs {
		job.messages *= 2 // The start then counts for less.
		b.Run(job.name, func(b *testing.B) {
			s := newDistantStack(b)
			url := s.createLimited(job.queue, job.maxReceives)
			var roundTrips float64
			for b.Loop() {
				roundTrips += s.drainBacklog(url, job)
			}
			b.ReportMetric(float64(b.N*job.messages)/roundTrips, "messages/RT")
			b.ReportMetric(0, "ns/op") // It would include the sends.
		})
	}
}

// The time is virtual, so only round trips count.
func TestMessagesPerRoundTrip(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for _, job := range backlogs {
		t.Run(job.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newDistantStack(t)
				url := s.createLimited(job.queue, job.maxReceives)

				rate := float64(job.messages) / s.drainBacklog(url, job)

				t.Logf("%.2f messages per round trip", rate)
				if rate < job.goal {
					t.Errorf("want at least %v", job.goal)
				}
				s.expect(url, "0", "0")
			})
		})
	}
}

func newDistantStack(t testing.TB) *stack {
	t.Helper()
	g := testgateway.Start(t, testgateway.Options{Latency: storageLatency})
	return &stack{t: t, gateway: g, client: g.Client}
}

// sendInTurns sends messages that take turns among the groups. A body is the message's position in its group.
func (s *stack) sendInTurns(url string, messages, groups int) {
	s.t.Helper()
	p, err := publisher.Open(s.t.Context(), publisher.Options{Client: s.client, QueueURL: url})
	testcheck.Must(s.t, err)

	_, err = p.PublishAll(s.t.Context(), func(yield func(publisher.Message) bool) {
		for i := range messages {
			if !yield(publisher.Message{Body: strconv.Itoa(i / groups), GroupID: fmt.Sprint("g", i%groups)}) {
				return
			}
		}
	})
	testcheck.Must(s.t, err)
}

// drainBacklog sends the messages of job, and returns the round trips from the start of Run to the last handler.
func (s *stack) drainBacklog(url string, job backlog) (roundTrips float64) {
	s.t.Helper()
	s.sendInTurns(url, job.messages, job.groups)
	s.counts(url) // The gateway loads the queue.

	ctx, stop := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer stop()
	var handled atomic.Int64
	var end time.Time
	count := func(n int) {
		if handled.Add(int64(n)) == int64(job.messages) {
			end = time.Now()
			stop()
		}
	}

	o := worker.Options{Client: s.client, QueueURL: url, Concurrency: 100}
	switch {
	case job.bulkSize > 0:
		testcheck.Must(s.t, pass(ctx, time.Second)) // The messages are then older than BulkWait.
		o.Concurrency = 0
		o.BulkSize = job.bulkSize
		o.BulkHandler = func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			testcheck.Must(s.t, pass(ctx, storageLatency))
			count(len(batch))
			return slices.Repeat([]worker.Outcome{worker.Ack()}, len(batch))
		}
	case job.batches:
		o.BatchHandler = func(_ context.Context, batch []worker.Message) (int, worker.Outcome) {
			count(len(batch))
			return len(batch), worker.Ack()
		}
	default:
		o.Handler = func(context.Context, worker.Message) worker.Outcome {
			count(1)
			return worker.Ack()
		}
	}
	w, err := worker.New(o)
	testcheck.Must(s.t, err)

	begin := time.Now()
	testcheck.Must(s.t, w.Run(ctx))
	if got := int(handled.Load()); got != job.messages {
		s.t.Fatalf("handled %d messages, want %d", got, job.messages)
	}
	return float64(end.Sub(begin)) / float64(storageLatency)
}
