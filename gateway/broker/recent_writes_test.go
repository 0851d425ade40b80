package broker

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/testing/testcheck"
)

// Only recent writes are tracked, in bounded memory.
func TestRecentWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var r recentWrites[string]
		r.note("a", 0, 7)
		r.note("a", 0, 5)
		if got := r.of("a"); len(got) != 1 || got[0] != (forward.Written{Offset: 7}) || r.of("b") != nil {
			t.Errorf("%v", got)
		}
		testcheck.Sleep(recentFor + time.Second)
		if got := r.of("a"); got != nil {
			t.Errorf("%v is recent after %v", got, recentFor)
		}
		r.note("a", 0, 8)
		if got := r.of("a"); len(got) != 1 || got[0].Offset != 8 {
			t.Errorf("%v", got)
		}
		for i := range recentTopics + 100 {
			r.note(fmt.Sprint("t", i), 0, 1)
		}
		for p := range int64(recentPartitions + 100) {
			r.note("many", p, p)
		}
		if len(r.by) > recentTopics || len(r.of("many")) != recentPartitions {
			t.Errorf("%d topics, %d partitions are remembered", len(r.by), len(r.of("many")))
		}
	})
}

// A count may reuse a description only while no later write is missing.
func TestUntrackedWritesEndTheReuseOfDescriptions(t *testing.T) {
	t.Parallel()
	for name, overflow := range map[string]func(*Broker){
		"expiry": func(*Broker) { testcheck.Sleep(recentFor) },
		"too many topics": func(b *Broker) {
			for i := range recentTopics {
				b.recent.note(fmt.Sprint("t", i), 0, 1)
			}
		},
		"too many partitions": func(b *Broker) {
			for p := range int64(recentPartitions + 1) {
				b.recent.note("a", p, 1)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := new(Broker)
			began := time.Now()
			b.recent.note("a", 0, 7)
			if !b.recent.hasAllSince(began) {
				t.Errorf("%s: the first write is not tracked", name)
			}
			overflow(b)
			if b.recent.hasAllSince(began) {
				t.Errorf("%s: all writes count as tracked", name)
			}
		})
	}
}

func TestOwnWritesRaiseTheEndsOfAReusedDescription(t *testing.T) {
	t.Parallel()
	described := []forward.Offsets{{Partition: 0, End: 2}, {Partition: 1, End: 9}}
	got, ok := withWrites(described, []forward.Written{{Partition: 0, Offset: 4}, {Partition: 1, Offset: 4}})
	if !ok || got[0].End != 5 || got[1].End != 9 {
		t.Errorf("got %+v, %t; want the ends 5 and 9", got, ok)
	}
	if _, ok := withWrites(described, []forward.Written{{Partition: 2}}); ok {
		t.Error("a description is reused although it lacks a partition")
	}
}
