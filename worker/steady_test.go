package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/publisher"
	"sqsgate/worker"
)

// traffic is a FIFO queue with uneven groups. Each busy group sends one message per round trip, which is more than a
// Handler can take. One further message per round trip has a group of its own. Each call of a handler takes a round trip.
type traffic struct {
	maxReceives int
	busyGroups  int
	workers     int
}

// The time is virtual, so only round trips count.
func TestBusyGroupUnderSteadyTraffic(t *testing.T) {
	t.Parallel()
	for name, tr := range map[string]traffic{
		"no policy":            {0, 1, 1},
		"redrive":              {5, 1, 1},
		"redrive, two workers": {5, 1, 2},
		"redrive, four groups": {5, 4, 1},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "redrive" {
				testsize.Slow(t)
			}
			t.Parallel()
			single, _ := tr.measure(t, "Handler")
			bulk, batchSize := tr.measure(t, "BulkHandler")

			t.Logf("a busy group's messages per round trip: Handler %.2f, BulkHandler %.2f in batches of %.1f", single, bulk, batchSize)
			if single < 0.3 || bulk < 0.8*single {
				t.Error("want at least 0.3 for Handler, and 0.8 of its rate for BulkHandler")
			}
		})
	}
}

// measure returns the messages per round trip of a busy group, and the mean size of all batches.
func (tr traffic) measure(t *testing.T, kind string) (rate, batchSize float64) {
	const warmUp, roundTrips = 75, 100 // The warm-up outlasts the first BulkWait.
	synctest.Test(t, func(t *testing.T) {
		s := newDistantStack(t)
		url := s.createLimited("q.fifo", tr.maxReceives)
		var calls, messages, busy atomic.Int64
		o := worker.Options{QueueURL: url}
		handlerKinds[kind](&o, func(_ context.Context, batch []worker.Message) worker.Outcome {
			testcheck.Sleep(storageLatency)
			calls.Add(1)
			messages.Add(int64(len(batch)))
			for _, m := range batch {
				if m.GroupID == "busy-0" {
					busy.Add(1)
				}
			}
			return worker.Ack()
		})
		o.BulkSize = 0
		for range tr.workers {
			s.run(o)
		}
		p, err := publisher.Open(t.Context(), publisher.Options{Client: s.client, QueueURL: url})
		testcheck.Must(t, err)

		var sends sync.WaitGroup
		defer sends.Wait()
		send := func(group string) {
			if _, err := p.Publish(t.Context(), publisher.Message{Body: "event", GroupID: group}); err != nil {
				t.Error(err)
			}
		}
		for i := range warmUp + roundTrips {
			if i == warmUp {
				busy.Store(0)
			}
			sends.Go(func() { send(strconv.Itoa(i)) })
			for g := range tr.busyGroups {
				sends.Go(func() { send(fmt.Sprint("busy-", g)) })
			}
			testcheck.Sleep(storageLatency)
		}

		rate = float64(busy.Load()) / roundTrips
		batchSize = float64(messages.Load()) / float64(calls.Load())
	})
	return rate, batchSize
}

// The backlog of an outage has a few messages of many groups, and many of one group.
func TestUnevenBacklogFillsItsBatches(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const groups = 500
		s := newDistantStack(t)
		url := s.createLimited("q.fifo", 5)
		s.sendInTurns(url, 50, 1)
		s.sendInTurns(url, 3*groups, groups)
		testcheck.Sleep(2 * time.Second)

		var calls bulkCalls
		for range 2 {
			s.run(worker.Options{QueueURL: url, BulkHandler: calls.taking(storageLatency)})
		}
		testcheck.Sleep(5 * time.Second)

		s.expect(url, "0", "0")
		sizes := calls.sizes()
		t.Log("the batches have", sizes)
		if full := len(slices.DeleteFunc(sizes, func(size int) bool { return size < 100 })); full < 10 {
			t.Errorf("%d batches are full, want at least 10 of the possible 15", full)
		}
	})
}
