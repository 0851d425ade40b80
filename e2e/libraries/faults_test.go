package libraries

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/internal/testing/testsize"
)

// onEachQueue runs a scenario on each kind of queue.
func onEachQueue(t *testing.T, s scenario, disturb func(j *job)) {
	for _, q := range queues {
		t.Run(q.name, func(t *testing.T) {
			s.queue = q
			s.run(t, disturb)
		})
	}
}

// withFault returns a small job in which f hits one call of each action.
func withFault(f fault) scenario {
	// The first sends have only one entry each.
	target := map[action]int{send: 9, receive: 1, remove: 3, change: 2}
	s := scenario{messages: 40, groups: 8, work: 10 * time.Millisecond, long: []int{30}}
	s.plan = func(a action, n int) fault {
		if n == target[a] && f.appliesTo(a) {
			return f
		}
		return none
	}

	for _, a := range actions {
		if f.appliesTo(a) {
			s.requiredHits = append(s.requiredHits, f.on(a))
		}
	}
	return s
}

func TestLostResponses(t *testing.T) {
	onEachQueue(t, withFault(lostResponse), nil)
}

func TestEachFault(t *testing.T) {
	testsize.Slow(t)
	for _, f := range faults {
		for _, noRedrive := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/redrive=%t", f, !noRedrive), func(t *testing.T) {
				s := withFault(f)
				s.noRedrive = noRedrive
				onEachQueue(t, s, nil)
			})
		}
	}
}

func TestGatewayThrottles(t *testing.T) {
	testsize.Slow(t)
	for _, q := range []queue{fifo, shardedFIFO} {
		t.Run(q.name, func(t *testing.T) {
			s := scenario{queue: q, messages: 400, groups: 50, noRedrive: true, requiredHits: []string{gatewayThrottled}}
			s.gateway = testgateway.Options{FIFORate: 25}
			s.run(t, nil)
		})
	}
}

// steady is a job whose publisher and workers are all busy when a test disturbs them.
var steady = scenario{messages: 100, groups: 5, interval: 3 * time.Millisecond, work: 10 * time.Millisecond}

func TestSplit(t *testing.T) {
	s := steady
	s.gateway.Control = true
	onEachQueue(t, s, func(j *job) {
		j.awaitHandled(10)
		testcheck.Must(j.t, j.server.Split(j.queue.name, 0))
	})
}

func TestKilledServer(t *testing.T) {
	onEachQueue(t, steady, func(j *job) {
		j.awaitHandled(10)
		j.killServer()
	})
}

func TestRollingRestartsOfWorkers(t *testing.T) {
	testsize.Slow(t)
	for _, noRedrive := range []bool{false, true} {
		t.Run(fmt.Sprintf("redrive=%t", !noRedrive), func(t *testing.T) {
			s := scenario{messages: 300, groups: 60, work: 300 * time.Millisecond, noRedrive: noRedrive}
			onEachQueue(t, s, func(j *job) {
				j.awaitHandled(1)
				for range 3 {
					j.restartWorkers()
				}
			})
		})
	}
}

func TestOnlyPoisonIsDeadLettered(t *testing.T) {
	onEachQueue(t, scenario{messages: 24, groups: 2, poison: []int{2, 7}, prefetch: 1}, nil)
}

func TestRandomFaultsOfSends(t *testing.T) {
	testsize.Slow(t)
	for _, groups := range []int{1, 7, 150} {
		t.Run(fmt.Sprint("groups=", groups), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(groups), 0))
			s := scenario{messages: 150, groups: groups, noRedrive: true}
			s.plan = func(a action, n int) fault {
				// With more faults, silent calls could use up the four minutes of retries.
				if a != send || n%3 != 0 || n > 21 {
					return none
				}
				return faults[random.IntN(len(faults))]
			}
			onEachQueue(t, s, nil)
		})
	}
}

// By default, the job lasts just long enough for the message rate to cause a split.
var bulkMessages = flag.Int("bulk.messages", 20_000, "the number of messages in TestBulkJob")

// The queue, the gateway and both libraries have their default settings.
func TestBulkJob(t *testing.T) {
	testsize.Large(t)
	s := scenario{queue: fifo, messages: *bulkMessages, groups: 1000}
	s.run(t, func(j *job) {
		j.awaitHandled(500)
		j.restartWorkers()

		testcheck.Eventually(j.t, time.Minute, "a split", func() bool {
			count, err := j.server.Partitions(j.t.Context(), j.queue.name)
			testcheck.Must(j.t, err)
			return count > 1
		})

		select {
		case err := <-j.published:
			j.t.Fatalf("PublishAll has returned %v, but should still run when the server is killed", err)
		default:
		}
		j.killServer()

		j.awaitHandled(s.messages * 3 / 4)
		j.restartWorkers()
	})
}
