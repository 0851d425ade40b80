package broker

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/forward"
)

// Only recent writes are tracked, in bounded memory.
func TestRecentWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var r recentWrites
		r.note("a", 0, 7)
		r.note("a", 0, 5)
		if got := r.of("a"); len(got) != 1 || got[0] != (forward.Written{Offset: 7}) || r.of("b") != nil {
			t.Errorf("%v", got)
		}
		<-time.After(recentFor + time.Second)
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
