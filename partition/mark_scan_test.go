package partition

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"pgregory.net/rapid"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func tried(messages []Numbered) []Numbered {
	for i := range messages {
		messages[i].Tried = true
	}
	return messages
}

// After a restart, the writers read the parent once, and each child once.
func TestLanesShareAScan(t *testing.T) {
	const writers = 20
	withLanes(t, topicd.Options{Latency: time.Millisecond}, Options{}, func(r laneRig) {
		var want []int
		var batches [writers][]Numbered
		for i := range writers {
			batches[i] = tried(inGroup(lowGroup, 2*i+1, 2*i+2))
			want = append(want, 2*i+1, 2*i+2)
			testcheck.Must(r, r.pool.Lanes(standard.Path, fmt.Sprint("p", i)).Write(r.Context(), batches[i][:1]))
		}
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		pool := r.newPool(Options{})
		before := r.control.Calls("StreamRead")
		var running sync.WaitGroup
		for i := range writers {
			running.Go(func() {
				testcheck.Must(r, pool.Lanes(standard.Path, fmt.Sprint("p", i)).Write(r.Context(), batches[i]))
			})
		}
		running.Wait()
		if n := r.control.Calls("StreamRead") - before; n > 3 { // Lanes that open during a read of the child need another.
			r.Errorf("the searches took %d sessions", n)
		}
		r.want(want...)
	})
}

// A scan that began late serves a search that must go back further, and one that must go on further.
func TestScanGrowsInBothDirections(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		write := func(p *Pool, producer string, messages []Numbered) {
			testcheck.Must(r, p.Lanes(standard.Path, producer).Write(r.Context(), messages))
			r.control.ForgetProducers(standard.Path, 0)
		}
		early := tried(inGroup(lowGroup, 1))
		write(r.pool, "early", early)
		testcheck.Sleep(time.Minute)
		middle := tried(inGroup(lowGroup, 2))
		write(r.pool, "middle", middle)
		restarted := r.newPool(Options{})
		write(restarted, "middle", middle)
		late := tried(inGroup(lowGroup, 3))
		write(r.pool, "late", late)
		write(restarted, "late", late)
		write(restarted, "early", early)
		r.want(1, 2, 3)
	})
}

func TestScanEndsWithItsTopic(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		for _, producer := range []string{"first", "second"} {
			messages := tried(inGroup(lowGroup, 1))
			testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, producer).Write(r.Context(), messages))
			testcheck.Must(r, r.control.Split(standard.Path, 0))
			state := r.pool.topic(standard.Path)
			_, err := state.refresh(r.Context(), state.known())
			testcheck.Must(r, err)
			testcheck.Must(r, r.pool.Lanes(standard.Path, producer).Write(r.Context(), messages))
			r.want(1)
			response, err := r.topics.DropTopic(r.Context(), &Ydb_Topic.DropTopicRequest{Path: standard.Path})
			testcheck.Must(r, ydb.Operation(response.GetOperation(), err, nil))
			r.create()
		}
	})
}

// A failure that precedes the first request puts nothing in doubt.
func TestRetriedOpeningNeedsNoSearch(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		r.control.Fail("StreamWrite", 1, Ydb.StatusIds_UNAVAILABLE)
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1)))
		if n := r.control.Calls("StreamRead"); n != 0 {
			r.Errorf("%d reads", n)
		}
	})
}

func TestFirstRequestIsSearchedAfterAnEviction(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		write := func() error { return w.Write(r.Context(), inGroup(lowGroup, 1)) }
		testcheck.Must(r, r.storeUnacknowledged(write, func() { r.control.ForgetProducers(standard.Path, 0) }))
		r.want(1)
	})
}

func TestLanesHighestAndStored(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		from := inGroup(lowGroup, 1)[0]
		check := func(want int64) {
			r.Helper()
			got, err := r.newPool(Options{}).Lanes(standard.Path, "p").Highest(r.Context(), from)
			if err != nil || got != want {
				r.Errorf("got %d, %v; want %d", got, err, want)
			}
		}
		check(0)
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, l.Write(r.Context(), slices.Concat(inGroup(lowGroup, 1), inGroup(highGroup, 5))))
		check(5)
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2, 3)))
		if l.Stored() != 2 {
			r.Errorf("%d messages count as stored", l.Stored())
		}
		check(5)
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 6)))
		r.control.ForgetProducers(standard.Path, 1)
		check(6)

		// The highest number is in the last of several ancestors, behind an active partition.
		testcheck.Must(r, l.Write(r.Context(), slices.Concat(inGroup(lowGroup, 7), inGroup(highGroup, 8, 9))))
		if got, want := maps.Collect(l.Last()), map[int64]int64{1: 3, 2: 1}; !maps.Equal(got, want) {
			r.Errorf("the last offsets are %v, want %v", got, want)
		}
		testcheck.Must(r, r.control.Split(standard.Path, 2))
		check(9)
	})
}

func TestLaneName(t *testing.T) {
	for id, want := range map[string]string{
		"sns/ab/3/3/00ffffff/1/3": "sns/ab/3/3/00ffffff/1/",
		"dlq/ab/0/3":              "dlq/ab/0/3",
		"sqsgate/host/3/1/4f":     "",
		"":                        "",
	} {
		if got := laneName(id, "/3"); got != want {
			t.Errorf("%q has the name %q, want %q", id, got, want)
		}
	}
}

// The model keeps the earliest since of each offset.
func TestCoverage(t *testing.T) {
	const offsets, times = 12, 4
	rapid.Check(t, func(t *rapid.T) {
		draw := func() stretch {
			from := rapid.Int64Range(0, offsets).Draw(t, "from")
			return stretch{from, rapid.Int64Range(from, offsets).Draw(t, "upto"), rapid.Int64Range(0, times-1).Draw(t, "since")}
		}
		var c coverage
		model := slices.Repeat([]int64{times}, offsets)
		for range 8 {
			s := draw()
			c.add(s)
			for i := s.from; i < s.upto; i++ {
				model[i] = min(model[i], s.since)
			}
			asked := draw()
			want := asked
			for want.from < asked.upto && model[want.from] <= asked.since {
				want.from++
			}
			want.upto = want.from
			for want.upto < asked.upto && model[want.upto] > asked.since {
				want.upto++
			}
			got, found := c.gap(asked)
			if found != (want.from < want.upto) || (found && got != want) {
				t.Fatalf("the gap of %v in %v is %v, %v; want %v", asked, c, got, found, want)
			}
		}
	})
}

// A cluster sends the whole blob in which a search begins. A search that goes back further within it reads nothing.
func TestScanUsesWholeBlobs(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		const count = 1000 // of 10 kB, which fill one blob and a part of the head
		l := r.pool.Lanes(standard.Path, "p")
		var all []Numbered
		for n := 1; n <= count; n += 100 {
			batch := sized(lowGroup, n, 100, 10_000)
			testcheck.Must(r, l.Write(r.Context(), batch))
			all = append(all, batch...)
			testcheck.Sleep(3 * time.Second)
		}
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		pool := r.newPool(Options{})
		reads := func(m Numbered) int {
			before := r.control.Calls("StreamRead")
			l := pool.Lanes(standard.Path, "p")
			testcheck.Must(r, l.Write(r.Context(), []Numbered{m}))
			if l.Stored() != 0 {
				r.Errorf("message %d was stored again", m.Number)
			}
			return r.control.Calls("StreamRead") - before
		}
		if first, second := reads(all[700]), reads(all[0]); first == 0 || second != 0 {
			r.Errorf("the searches took %d and %d sessions", first, second)
		}
	})
}

// On a cluster, an earlier search can have read only the partition's last blob. Reading from there on again would never
// reach the older messages.
func TestScanReadsTheGapBelowWhatItHasSeen(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		messages := inGroup(lowGroup, 1)
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), messages))
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "2").Err)
		testcheck.Must(r, r.control.Split(standard.Path, 0))

		scan := r.pool.topic(standard.Path).joinScan(0)
		defer scan.leave()
		scan.covered.add(stretch{from: 1, upto: 2, since: allTimes})

		r.control.Delay("StreamRead", 100, time.Second) // Endless reads then reach the deadline.
		testcheck.Must(r, move(r.Context(), r.pool.Lanes(standard.Path, "p"), messages, 1))
		r.want(1, 2)
	})
}
