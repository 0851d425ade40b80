package partition

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

// Two writers with one prefix write the same messages. They give up, restart from an earlier
// message and lose acknowledgements, while the topic splits and the server evicts sequence numbers
// and drops the ownership of sessions.
func TestLanesWithFaults(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			events := testfault.RecordEvents(t)
			withLanes(t, topicd.Options{Latency: 2 * time.Millisecond}, Options{}, func(r laneRig) {
				const total, groups = 300, 12
				var all []Numbered
				var want []int
				for n := 1; n <= total; n++ {
					m := inGroup(strconv.Itoa(n%groups), n)[0]
					m.Tried = seed%2 == 0 // only then can a new writer notice an eviction
					all, want = append(all, m), append(want, n)
				}
				disown := disownable(r.control)
				if seed%4 < 2 {
					hideInactive(r.control, Ydb.StatusIds_UNAVAILABLE)
				}
				var running sync.WaitGroup
				for w := range uint64(2) {
					pool := r.newPool(Options{})
					running.Go(func() { writeWithRestarts(r.T, events, pool, all, rand.New(rand.NewPCG(seed, w))) })
				}
				random := rand.New(rand.NewPCG(seed, 2))
				for range 12 {
					testcheck.Sleep(time.Duration(random.IntN(40)) * time.Millisecond)
					events.Notef("the sessions lose their ownership")
					disown()
					testcheck.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
					events.Notef("acknowledgements are held")
					release := r.control.HoldAcks(standard.Path)
					testcheck.Sleep(5 * time.Millisecond)
					active := r.described().Active()
					id := active[random.IntN(len(active))]
					switch {
					case random.IntN(2) == 0 && len(active) < 8:
						events.Notef("partition %d splits", id)
						testcheck.Must(r, r.control.Split(standard.Path, id))
					case all[0].Tried:
						events.Notef("partition %d evicts its sequence numbers", id)
						r.control.ForgetProducers(standard.Path, id)
					}
					events.Notef("the sessions are killed")
					r.control.KillSessions(standard.Path)
					release()
				}
				running.Wait()
				r.want(want...)
				checkGroupOrder(r.T, r.stored(), groups)
			})
		})
	}
}

func writeWithRestarts(t *testing.T, events *testfault.Events, pool *Pool, all []Numbered, random *rand.Rand) {
	l, next := pool.Lanes(standard.Path, "p"), 0
	for range 5000 {
		end := min(len(all), next+1+random.IntN(20))
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+random.IntN(200))*time.Millisecond)
		err := l.Write(ctx, slices.Clone(all[next:end]))
		cancel()
		events.Notef("writer %p writes %d to %d: %v", pool, next+1, end, err)
		switch {
		case err == nil && end == len(all):
			return
		case err == nil:
			next = end
		case !errors.Is(err, ErrUnavailable):
			t.Error(err)
			return
		}
		if random.IntN(8) == 0 {
			l, next = pool.Lanes(standard.Path, "p"), max(0, next-random.IntN(30))
			events.Notef("writer %p restarts at %d", pool, next+1)
		}
	}
	t.Errorf("the writer is stuck at message %d", next)
}

// Fence ends the sessions of every lane, and leaves none of its own.
func TestLanesFence(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		l, batch := r.pool.Lanes(standard.Path, "p"), batchOf(1, 40, false)
		testcheck.Must(r, l.Write(r.Context(), batch))
		if len(l.lanes) != 4 {
			r.Fatalf("%d lanes are in use", len(l.lanes))
		}
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Fence(r.Context()))
		synctest.Wait()
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are still open", n)
		}

		// The server has no sequence numbers for these producers.
		testcheck.Must(r, r.pool.Lanes(standard.Path, "unused").Fence(r.Context()))
	})
}
