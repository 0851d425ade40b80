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

// reuseID sends a message, purges it, and expects the delivery of another message with its ID.
func (f *succession) reuseID(rnd *sharedRand, id string) {
	f.t.Helper()
	send := func(body string) {
		f.atAnyGateway(rnd, "sending "+body, func(g *fifoGateway) bool { return g.sendAfter(id, body, func() {}).Err == nil })
	}
	send(id + " before")
	f.atAnyGateway(rnd, "purging "+id, func(g *fifoGateway) bool {
		ctx, cancel := context.WithTimeout(f.t.Context(), 30*time.Second)
		defer cancel()
		return g.q.Purge(ctx) == nil
	})
	send(id + " after")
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
	for seed := range *reuseSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				rnd := &sharedRand{rnd: rand.New(rand.NewPCG(seed, 0))}
				f.takeOver()
				f.takeOver()
				defer f.control.Intercept(func(topicd.Passing) topicd.Fault {
					if rnd.below(8) > 0 {
						return topicd.Fault{}
					}
					return topicd.Fault{Delay: rnd.millis(60)}
				})()
				ctx, cancel := context.WithCancel(t.Context())
				var alternating sync.WaitGroup
				defer alternating.Wait()
				defer cancel()
				alternating.Go(func() { f.alternate(ctx, rnd) })
				for round := range 20 {
					switch round {
					case 2:
						testcheck.Must(t, f.control.Split(topic, 0))
					case 10:
						testcheck.Must(t, f.control.Split(topic, 2))
					}
					f.reuseID(rnd, fmt.Sprint("d", round))
				}
			})
		})
	}
}
