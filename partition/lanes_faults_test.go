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

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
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

// Release 0.18, which routed the default group by Numbered.Key, has left a write unfinished. Its
// attempt could not store message 2, and may have stored the others. The retry must then store it.
func TestDefaultGroupSurvivesRetryWithOtherRouting(t *testing.T) {
	messages := func(defaultGroup, key, otherGroup string) []Numbered {
		list := slices.Concat(inGroup(otherGroup, 1), inGroup(defaultGroup, 2), inGroup(otherGroup, 3))
		list[1].Key = key
		return list
	}
	for _, key := range []string{lowGroup, highGroup} {
		for _, otherGroup := range []string{lowGroup, highGroup} {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				mend := r.control.Intercept(func(p topicd.Passing) topicd.Fault {
					request, _ := p.Message.(*writeFromClient)
					return topicd.Fault{Drop: slices.ContainsFunc(request.GetWriteRequest().GetMessages(), func(m *messageData) bool { return m.GetSeqNo() == 2 })}
				})
				ctx, cancel := context.WithTimeout(r.Context(), time.Second)
				defer cancel()
				if err := r.pool.Lanes(standard.Path, "p").Write(ctx, messages("", key, otherGroup)); !errors.Is(err, ErrUnavailable) {
					r.Fatalf("the first attempt returned %v, want a timeout", err)
				}
				mend()

				retry := asTried(messages(codec.NoProducerGroup, key, otherGroup))
				testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, "p").Write(r.Context(), retry))
				r.want(1, 2, 3)
			})
		}
	}
}

func TestDefaultGroupIsFoundAfterARestart(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		restart := func() *Lanes { return r.newPool(Options{}).Lanes(standard.Path, "p") }
		for number := 1; number <= 3; number++ {
			testcheck.Must(r, restart().Write(r.Context(), asTried(undated(codec.NoProducerGroup, 1, 2, 3)[:number])))
			for range 2 {
				if highest, err := restart().Highest(r.Context(), Numbered{Number: 1}); highest != int64(number) || err != nil {
					r.Errorf("the highest number is %d, %v; want %d", highest, err, number)
				}
				r.splitAt(codec.NoProducerGroup)
			}
		}
		if got := r.stored(); !slices.Equal(got, []int{1, 2, 3}) {
			r.Errorf("the topic has %v, want 1, 2 and 3 in order", got)
		}
	})
}

func TestLaneEndsAreIncompleteAfterALostAcknowledgement(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		want := func(since time.Time, wantEnd int64, wantComplete bool) {
			r.Helper()
			if ends, complete := r.pool.LaneEnds(standard.Path, since); ends[0] != wantEnd || complete != wantComplete {
				r.Errorf("the ends are %v and complete is %v, want %d and %v", ends, complete, wantEnd, wantComplete)
			}
		}
		began := time.Now()
		want(began, 0, true)
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		want(began, 2, true)
		testcheck.Must(r, r.storeUnacknowledged(func() error { return l.Write(r.Context(), inGroup(lowGroup, 3)) }, func() {}))
		want(began, 2, false)
		testcheck.Sleep(time.Second)
		want(time.Now(), 0, true)

		r.drop()
		r.create()
		testcheck.Sleep(time.Minute + time.Second)
		_, err := r.pool.Map(r.Context(), standard.Path)
		testcheck.Must(r, err)
		synctest.Wait()
		want(began, 0, false)
	})
}
