package consumer_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

var reuseSeeds = flag.Uint64("reuse.seeds", 3, "number of seeds of the test that reuses purged IDs")

// reuseLease is the visibility timeout of every receive. A failover can take longer.
const reuseLease = time.Second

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

// disturbed is a FIFO queue whose two gateways alternate as owners.
type disturbed struct {
	*succession
	rnd    *sharedRand
	events *testfault.Events
}

// inDisturbedFailovers runs a test for each seed, with two gateways that are disturbed. stream selects the random numbers.
func inDisturbedFailovers(t *testing.T, stream uint64, test func(*testing.T, *disturbed)) {
	t.Helper()
	for seed := range *reuseSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			events := testfault.RecordEvents(t)
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				rnd := &sharedRand{rnd: rand.New(rand.NewPCG(seed, stream))}
				d := &disturbed{succession: f, rnd: rnd, events: events}
				defer d.disturb()()
				test(t, d)
			})
		})
	}
}

// disturb starts two gateways, lets them alternate as owners, and delays some of their messages, until stop is called.
func (d *disturbed) disturb() (stop func()) {
	d.takeOver()
	d.takeOver()

	stopDelays := d.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if d.rnd.below(8) > 0 {
			return topicd.Fault{}
		}
		delay := d.rnd.millis(60)
		d.events.Notef("%T of stream %d (%s) is delayed by %v", p.Message, p.Stream, p.Path, delay)
		return topicd.Fault{Delay: delay}
	})

	ctx, cancel := context.WithCancel(d.t.Context())
	var alternating sync.WaitGroup
	alternating.Go(func() { d.alternate(ctx) })

	return func() {
		cancel()
		alternating.Wait()
		stopDelays()
	}
}

// alternate passes the mandate between the gateways until ctx ends. Each keeps believing that it owns the queue.
func (d *disturbed) alternate(ctx context.Context) {
	for turn := 0; retry.Wait(ctx, d.rnd.millis(1500), nil); turn++ {
		next := d.gateways[turn%len(d.gateways)]
		d.events.Notef("%s gets the mandate", next.home.name)
		d.routing.with(func() {
			for _, g := range d.gateways {
				g.home.frozen = g.home.name
			}
			next.home.frozen = ""
			d.routing.home = next.home.name
		})
	}
}

// atAnyGateway repeats an operation at random gateways until it succeeds, and returns the error of its last attempt.
func (d *disturbed) atAnyGateway(what string, attempt func(*fifoGateway) error) (err error) {
	for range 2000 {
		g := d.gateways[d.rnd.below(len(d.gateways))]
		err = attempt(g)
		d.events.Notef("%s at %s: %v", what, g.home.name, err)
		if err == nil {
			return nil
		}
		retry.Wait(d.t.Context(), d.rnd.millis(20), nil)
	}
	return fmt.Errorf("%s never succeeded: %w", what, err)
}

func (d *disturbed) sendAnywhere(id, body string) {
	d.t.Helper()
	testcheck.Must(d.t, d.atAnyGateway("sending "+body, func(g *fifoGateway) error {
		return g.sendAfter(id, body, func() {}).Err
	}))
}

// receiveAnywhere receives until the message arrives, and returns its handle. No other message may arrive.
func (d *disturbed) receiveAnywhere(body string) (handle string) {
	d.t.Helper()
	err := d.atAnyGateway("receiving "+body, func(g *fifoGateway) error {
		ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Second)
		defer cancel()

		received, err := g.q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: reuseLease})
		if len(received) == 0 {
			return errors.Join(errors.New("no message was received"), err)
		}

		if got := bodies(received); !slices.Equal(got, []string{body}) {
			d.t.Fatalf("received %q, want only %q", got, body)
		}
		handle = received[0].Handle
		return nil
	})
	if err != nil {
		d.t.Fatalf("%s is lost or stalled: %v", body, err)
	}
	return handle
}

// deleteAnywhere retries a delete until it has a definite result. It returns false if the lease has ended, which
// means that the message is still in the queue.
func (d *disturbed) deleteAnywhere(body, handle string) (deleted bool) {
	d.t.Helper()
	testcheck.Must(d.t, d.atAnyGateway("deleting "+body, func(g *fifoGateway) error {
		ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Second)
		defer cancel()

		err := g.q.Delete(ctx, []string{handle})[0]
		if errors.Is(err, consumer.ErrExpired) {
			d.events.Notef("the lease of %s has ended", body)
			return nil
		}
		deleted = err == nil
		return err
	}))
	return deleted
}

// finishAnywhere receives a message and deletes it. If the lease ends first, it receives the message again.
func (d *disturbed) finishAnywhere(body string) {
	d.t.Helper()
	const leases = 20
	for range leases {
		handle := d.receiveAnywhere(body)
		if d.deleteAnywhere(body, handle) {
			return
		}
	}
	d.t.Fatalf("%s was received %d times, and each lease ended before its delete", body, leases)
}

// purgeAndReuse purges the queue, and expects the delivery of a new message with an ID that was sent before.
func (d *disturbed) purgeAndReuse(id string) {
	d.t.Helper()
	testcheck.Must(d.t, d.atAnyGateway("purging "+id, func(g *fifoGateway) error {
		ctx, cancel := context.WithTimeout(d.t.Context(), 30*time.Second)
		defer cancel()
		return g.q.PurgeTo(ctx, nil)
	}))

	d.sendAnywhere(id, id+" after")
	d.receiveAnywhere(id + " after")
}

// split splits a partition. It may be called from any goroutine.
func (d *disturbed) split(id int64) {
	d.events.Notef("partition %d splits", id)
	if err := d.control.Split(topic, id); err != nil {
		d.t.Error(err)
	}
}

// splitSoon splits a random active partition after a random delay, and returns the partitions that are then active.
func (d *disturbed) splitSoon(active []int64) []int64 {
	retry.Wait(d.t.Context(), d.rnd.millis(150), nil)
	last := slices.Max(active)
	i := d.rnd.below(len(active))
	d.split(active[i])
	return append(slices.Delete(active, i, i+1), last+1, last+2)
}

func TestPurgedIDIsReusableWhileOwnersAlternate(t *testing.T) {
	testsize.Slow(t)
	inDisturbedFailovers(t, 0, func(_ *testing.T, d *disturbed) {
		for round := range 20 {
			switch round {
			case 2:
				d.split(0)
			case 10:
				d.split(2)
			}
			id := fmt.Sprint("d", round)
			d.sendAnywhere(id, id+" before")
			d.purgeAndReuse(id)
		}
	})
}

// Most of the partitions are empty, and the first message with the ID often lies in a finished one.
func TestPurgedIDIsReusableWhilePartitionsSplit(t *testing.T) {
	testsize.Slow(t)
	inDisturbedFailovers(t, 1, func(t *testing.T, d *disturbed) {
		active := []int64{0}
		for round := range 3 {
			id := fmt.Sprint("d", round)
			d.sendAnywhere(id, id+" before")
			d.finishAnywhere(id + " before")
			active = d.splitSoon(active)
			retry.Wait(t.Context(), d.rnd.millis(3000), nil)

			var splitting sync.WaitGroup
			splitting.Go(func() { active = d.splitSoon(active) })
			d.purgeAndReuse(id)
			splitting.Wait()
			d.finishAnywhere(id + " after")
		}
	})
}

// If a failover outlasts a lease, the handle is useless for good, and the message must be received again.
func TestReusedIDReturnsAfterAFailoverOutlastsItsLease(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "before")
		former.drain("before")
		testcheck.Must(t, f.control.Split(topic, 0))
		former.purge()
		former.send("d", "after")

		received := f.receiveFor(former.q, 2*time.Second, reuseLease)
		if len(received) != 1 {
			t.Fatalf("received %q, want one message", bodies(received))
		}

		testcheck.Elapse(reuseLease)
		next := f.takeOver()
		err := next.q.Delete(t.Context(), []string{received[0].Handle})[0]
		if !errors.Is(err, consumer.ErrExpired) {
			t.Errorf("the late delete returned %v, want ErrExpired", err)
		}

		next.drain("after")
	})
}
