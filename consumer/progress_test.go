package consumer

import (
	"testing"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
)

func TestSnapshotPolicy(t *testing.T) {
	const minute = 60_000
	for _, c := range []struct {
		name    string
		last    int64 // size of the last snapshot
		records int   // since that snapshot
		ops     int   // per record
		now     int64
		forced  bool
		lag     int64
		want    bool
	}{
		{name: "few records", records: 254, ops: 1},
		{name: "many records", records: 255, ops: 1, want: true},
		{name: "many, but a large snapshot", last: 1 << 20, records: 2000, ops: 1},
		{name: "as much as the large snapshot", last: 1 << 20, records: 1<<20/80 + 1, ops: 1},
		{name: "twice as much as the large snapshot", last: 1 << 20, records: 2<<20/80 + 1, ops: 1, want: true},
		{name: "few large records", records: 9, ops: 6_000},
		{name: "more of them", records: 10, ops: 6_000, want: true},
		{name: "old", records: 1, ops: 1, now: 5 * minute, want: true},
		{name: "old and nothing new", now: 5 * minute},
		{name: "the end", records: 1, ops: 1, forced: true, want: true},
		{name: "the end, and nothing new", forced: true},
		{name: "far behind, and nothing new", forced: true, lag: maxLag + 1, want: true},
		{name: "not far behind", forced: true, lag: maxLag},
		{name: "large, and not so far behind", forced: true, last: 1 << 20, lag: 1<<20/recordBytes - 1},
		{name: "large, and far behind", forced: true, last: 1 << 20, lag: 1 << 20 / recordBytes, want: true},
	} {
		var p snapshotPolicy
		p.begin(journal.Recovery{Snapshot: make([]byte, c.last)}, 0)
		for range c.records {
			p.take(0, c.ops, c.ops > 0)
		}
		if c.forced {
			p.force()
		}
		p.lag(c.lag)
		ops := c.ops
		if c.now > 0 || c.forced {
			ops = 0
		}
		if got := p.take(c.now, ops, ops > 0); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// If the server does not retain a snapshot forever, it is rewritten in time even though nothing has
// changed.
func TestSnapshotsGrowStale(t *testing.T) {
	p := snapshotPolicy{retention: 8 * time.Hour}
	p.taken(100, 1000)
	hour := time.Hour.Milliseconds()
	if at, ok := p.due(); !ok || at != 1000+hour || p.take(1000+hour-1, 0, false) || !p.take(1000+hour, 0, false) {
		t.Errorf("due at %d %v", at, ok)
	}
	p.taken(100, 1000+hour)
	if p.take(1001+hour, 0, false) {
		t.Error("due again at once")
	}
	var forever snapshotPolicy
	if _, ok := forever.due(); ok || forever.take(1e15, 0, false) {
		t.Error("a snapshot that is kept for ever grows stale")
	}
}

func TestFullCommitBatchDoesNotWait(t *testing.T) {
	testcheck.AroundBatchSize(t, commitBatch, func(t *testing.T, count int) {
		const now = 1000
		c := commitProgress{sent: 7}
		c.acked(now, c.sent+int64(count))

		if got, want := c.ready(now, false), count >= commitBatch; got != want {
			t.Errorf("ready at once: %t, want %t", got, want)
		}
		if !c.ready(now+commitDelay.Milliseconds(), false) {
			t.Error("the commit is not ready after its delay")
		}
	})
}
