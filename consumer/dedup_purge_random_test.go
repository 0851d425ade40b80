package consumer_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

var reuseSeeds = flag.Uint64("reuse.seeds", 3, "number of seeds of the test that reuses purged IDs")

// sharedRand is a source of random numbers that is safe for concurrent use.
type sharedRand struct {
	mu  sync.Mutex
	rnd *rand.Rand
}

func (r *sharedRand) below(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rnd.IntN(n)
}

func (r *sharedRand) millis(n int) time.Duration { return time.Duration(r.below(n)) * time.Millisecond }

// alternate passes the mandate between the gateways until ctx ends. Each keeps believing that it owns the queue.
func (f *succession) alternate(ctx context.Context, rnd *sharedRand) {
	for turn := 0; retry.Wait(ctx, rnd.millis(1500), nil); turn++ {
		next := f.gateways[turn%len(f.gateways)]
		f.routing.with(func() {
			for _, g := range f.gateways {
				g.home.frozen = g.home.name
			}
			next.home.frozen = ""
			f.routing.home = next.home.name
		})
	}
}

// atAnyGateway repeats an operation at random gateways until it succeeds.
func (f *succession) atAnyGateway(rnd *sharedRand, what string, succeeds func(*fifoGateway) bool) {
	f.t.Helper()
	for range 2000 {
		if succeeds(f.gateways[rnd.below(len(f.gateways))]) {
			return
		}
		retry.Wait(f.t.Context(), rnd.millis(20), nil)
	}
	f.t.Fatalf("%s never succeeded", what)
}

// disturb starts two gateways, lets them alternate as owners, and delays some of their messages, until stop is called.
func (f *succession) disturb(rnd *sharedRand) (stop func()) {
	f.takeOver()
	f.takeOver()
	stopDelays := f.control.Intercept(func(topicd.Passing) topicd.Fault {
		if rnd.below(8) > 0 {
			return topicd.Fault{}
		}
		return topicd.Fault{Delay: rnd.millis(60)}
	})
	ctx, cancel := context.WithCancel(f.t.Context())
	var alternating sync.WaitGroup
	alternating.Go(func() { f.alternate(ctx, rnd) })
	return func() {
		cancel()
		alternating.Wait()
		stopDelays()
	}
}

// inDisturbedFailovers runs a test for each seed, with two gateways that are disturbed. stream selects the random numbers.
func inDisturbedFailovers(t *testing.T, stream uint64, test func(*testing.T, *succession, *sharedRand)) {
	t.Helper()
	for seed := range *reuseSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				rnd := &sharedRand{rnd: rand.New(rand.NewPCG(seed, stream))}
				defer f.disturb(rnd)()
				test(t, f, rnd)
			})
		})
	}
}

func (f *succession) sendAnywhere(rnd *sharedRand, id, body string) {
	f.t.Helper()
	f.atAnyGateway(rnd, "sending "+body, func(g *fifoGateway) bool { return g.sendAfter(id, body, func() {}).Err == nil })
}

// finishAnywhere receives a message and deletes it.
func (f *succession) finishAnywhere(rnd *sharedRand, body string) {
	f.t.Helper()
	var received []consumer.Received
	f.atAnyGateway(rnd, "finishing "+body, func(g *fifoGateway) bool {
		ctx, cancel := context.WithTimeout(f.t.Context(), 5*time.Second)
		defer cancel()
		if !slices.Contains(bodies(received), body) {
			received, _ = g.q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: time.Second})
		}
		i := slices.Index(bodies(received), body)
		return i >= 0 && g.q.Delete(ctx, []string{received[i].Handle})[0] == nil
	})
}

// purgeAndReuse purges the queue, and expects the delivery of a new message with an ID that was sent before.
func (f *succession) purgeAndReuse(rnd *sharedRand, id string) {
	f.t.Helper()
	f.atAnyGateway(rnd, "purging "+id, func(g *fifoGateway) bool {
		ctx, cancel := context.WithTimeout(f.t.Context(), 30*time.Second)
		defer cancel()
		return g.q.Purge(ctx) == nil
	})
	f.sendAnywhere(rnd, id, id+" after")
	f.atAnyGateway(rnd, "receiving "+id, func(g *fifoGateway) bool {
		ctx, cancel := context.WithTimeout(f.t.Context(), 5*time.Second)
		defer cancel()
		received, _ := g.q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: time.Second})
		if slices.Contains(bodies(received), id+" before") {
			f.t.Errorf("%s was received after its purge", id)
		}
		return slices.Contains(bodies(received), id+" after")
	})
}

func TestPurgedIDIsReusableWhileOwnersAlternate(t *testing.T) {
	inDisturbedFailovers(t, 0, func(t *testing.T, f *succession, rnd *sharedRand) {
		for round := range 20 {
			switch round {
			case 2:
				testcheck.Must(t, f.control.Split(topic, 0))
			case 10:
				testcheck.Must(t, f.control.Split(topic, 2))
			}
			id := fmt.Sprint("d", round)
			f.sendAnywhere(rnd, id, id+" before")
			f.purgeAndReuse(rnd, id)
		}
	})
}

// splitSoon splits a random active partition after a random delay, and returns the partitions that are then active.
func (f *succession) splitSoon(rnd *sharedRand, active []int64) []int64 {
	retry.Wait(f.t.Context(), rnd.millis(150), nil)
	last := slices.Max(active)
	i := rnd.below(len(active))
	if err := f.control.Split(topic, active[i]); err != nil {
		f.t.Error(err)
	}
	return append(slices.Delete(active, i, i+1), last+1, last+2)
}

// Most of the partitions are empty, and the first message with the ID often lies in a finished one.
func TestPurgedIDIsReusableWhilePartitionsSplit(t *testing.T) {
	inDisturbedFailovers(t, 1, func(t *testing.T, f *succession, rnd *sharedRand) {
		active := []int64{0}
		for round := range 3 {
			id := fmt.Sprint("d", round)
			f.sendAnywhere(rnd, id, id+" before")
			f.finishAnywhere(rnd, id+" before")
			active = f.splitSoon(rnd, active)
			retry.Wait(t.Context(), rnd.millis(3000), nil)
			var splitting sync.WaitGroup
			splitting.Go(func() { active = f.splitSoon(rnd, active) })
			f.purgeAndReuse(rnd, id)
			splitting.Wait()
			f.finishAnywhere(rnd, id+" after")
		}
	})
}
