package admin_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const listRoundTrip = 20 * time.Millisecond

// countAllQueues lists the queues that begin with q as `sqsgate queues` does, and returns how many have the given
// number of visible messages.
func countAllQueues(s *teststack.Stack, visible int64) (matching int) {
	var list admin.QueueList
	s.AdminGetRemote("/api/queues?depth=true&limit=100&prefix=q", http.StatusOK, &list)
	for _, q := range list.Queues {
		if q.Depth != nil && q.Depth.Waiting == visible {
			matching++
		}
	}
	return matching
}

// distantCluster returns the options of a gateway with little memory for reads, in front of a cluster with a read quota.
func distantCluster(t *testing.T) teststack.Options {
	return teststack.Options{
		SharedServer: testserver.Start(t, topicd.Options{Latency: listRoundTrip, Profile: topicd.ProfileStrict}),
		Log:          new(testcheck.Log),
		Consumer: func(o *consumer.Options) {
			o.ReadQuota = true
			o.BodyCacheBytes = 64 << 20
		},
	}
}

func TestListCountsAHundredIdleQueuesInFiftyRoundTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		opts := distantCluster(t)
		s := teststack.New(t, opts)
		for i := range 100 {
			queue := s.CreateQueue(fmt.Sprint("q", i), nil)
			s.Send(queue, "m")
			s.Receive(queue, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})
		}
		testcheck.Must(t, s.Server.Close(t.Context()))
		s = teststack.New(t, opts)
		teststack.SleepSecond()

		began := time.Now()
		counted := countAllQueues(s, 1)
		roundTrips := int(time.Since(began) / listRoundTrip)
		t.Logf("counted %d queues in %d round trips", counted, roundTrips)
		if counted != 100 || roundTrips > 50 {
			t.Error("want 100 queues in at most 50")
		}
	})
}

func TestListOfBacklogsLeavesReadsForReceivers(t *testing.T) {
	t.Parallel()
	const queues, received, messages, size = 24, 6, 16, 100 << 10
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, distantCluster(t))
		fill := func(prefix string, count int) {
			for i := range count {
				s.CreateQueue(fmt.Sprint(prefix, i), nil)
				s.WriteRecords(fmt.Sprint("/local/", prefix, i), 0, "", teststack.NumberedRecords(0, messages, size)...)
			}
		}
		fill("q", queues)
		fill("received", received) // They are not listed, because a count would use their own read quota.
		testcheck.Elapse(time.Minute)

		// The first receive of a queue takes seven round trips without a list.
		var receivers sync.WaitGroup
		for i := range received {
			receivers.Go(func() {
				testcheck.Sleep(time.Duration(2*i) * listRoundTrip)
				began := time.Now()
				got := s.Receive(fmt.Sprint("received", i), object{"WaitTimeSeconds": 20, "VisibilityTimeout": 0})
				if took := time.Since(began); len(got) == 0 || took > 20*listRoundTrip {
					t.Errorf("a receive got %d messages after %v, want some within 20 round trips", len(got), took)
				}
			})
		}
		counted := countAllQueues(s, messages)
		receivers.Wait()

		if counted != queues {
			t.Errorf("counted %d queues, want %d", counted, queues)
		}
		var read int64
		for i := range queues {
			read += s.Control.ChargedReadBytes(fmt.Sprint("/local/q", i))
		}
		share := float64(read) / (queues * messages * size)
		t.Logf("the counts have read %.2f times the backlogs", share)
		if share > 1.5 {
			t.Error("want at most 1.5")
		}
	})
}
