package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/partition/writes"
)

// busyQueues is a counter of queues that are all in use. Those in loaded can be counted in memory.
type busyQueues struct {
	queues, serverCalls atomic.Int64
	loaded, open        bool
}

func (b *busyQueues) All(yield func(*catalog.Queue) bool) {
	for i := int64(0); i < b.queues.Load() && yield(&catalog.Queue{Name: strconv.FormatInt(i, 10)}); i++ {
	}
}

func (b *busyQueues) InUse(*catalog.Queue) bool { return true }

func (b *busyQueues) LastThrottled(*catalog.Queue) (time.Time, bool) { return time.Time{}, false }

func (b *busyQueues) Depth(context.Context, *catalog.Queue) (consumer.Depth, error) {
	b.serverCalls.Add(1)
	return consumer.Depth{}, nil
}

func (b *busyQueues) DepthAndWrites(ctx context.Context, q *catalog.Queue) (consumer.Depth, []writes.Report, error) {
	d, err := b.Depth(ctx, q)
	return d, nil, err
}

func (b *busyQueues) OwnWrites(*catalog.Queue) writes.Report { return writes.Report{} }

func (b *busyQueues) TopicLoad(context.Context, *catalog.Queue) (catalog.TopicLoad, error) {
	b.serverCalls.Add(1)
	return catalog.TopicLoad{}, nil
}

func (b *busyQueues) LoadedDepth(context.Context, *catalog.Queue) (consumer.Depth, bool) {
	return consumer.Depth{}, b.loaded
}

func (b *busyQueues) AllShardsOpen(*catalog.Queue) bool { return b.open }

func (b *busyQueues) DepthIfOpen(context.Context, *catalog.Queue) (consumer.Depth, bool) {
	b.serverCalls.Add(1)
	return consumer.Depth{}, b.open
}

func TestSamplingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := new(busyQueues)
		queues.queues.Store(2 * maxCharts)
		s := startSampler(t, queues)
		s.visit()
		testcheck.Sleep(3*sampleInterval + time.Second)
		if calls := queues.serverCalls.Load(); calls != 3*storedPerRound {
			t.Errorf("%d calls to the server in three rounds, want %d", calls, 3*storedPerRound)
		}
		sizes := func() (charts, records int) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return len(s.charts), len(s.records)
		}
		s.view(queueKey{name: "999"})
		if charts, _ := sizes(); charts != maxCharts || !s.follows(queueKey{name: "999"}, false) {
			t.Errorf("%d charts after a view of one more queue, want %d with that queue", charts, maxCharts)
		}
		queues.queues.Store(1)
		testcheck.Sleep(sampleInterval)
		if charts, records := sizes(); charts > 1 || records > 1 {
			t.Errorf("%d charts and %d records remain for one queue", charts, records)
		}
	})
}

func TestClosedQueuesAreCountedOnlyAfterAVisit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := new(busyQueues)
		queues.queues.Store(1)
		s := startSampler(t, queues)
		callsInAnHour := func() int64 {
			testcheck.Sleep(time.Hour + time.Second)
			return queues.serverCalls.Swap(0)
		}
		before := callsInAnHour()
		s.visit()
		if during, after := callsInAnHour(), callsInAnHour(); before != 0 || during != 120 || after != 0 {
			t.Errorf("%d, %d and %d calls in the hour before a visit and the two after it, want 0, 120 and 0", before, during, after)
		}
	})
}

func TestARefreshIsBoundedAndContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter := new(busyQueues)
		s := startSampler(t, counter)
		queues := []*catalog.Queue{{Name: "a"}, {Name: "b"}, {Name: "c"}}
		for _, want := range []int64{2, 1, 0} {
			s.refresh(s.sweeps, queues, 2, time.Minute, time.Second)
			if calls := counter.serverCalls.Swap(0); calls != want {
				t.Errorf("%d calls to the server, want %d", calls, want)
			}
		}
	})
}

func TestAChartCoversAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := &busyQueues{loaded: true}
		queues.queues.Store(1)
		s := startSampler(t, queues)
		testcheck.Sleep(2*time.Hour + time.Second)
		key := queueKey{name: "0"}
		if points := s.points(key); len(points) != 361 || points[360].since(points[0]) != time.Hour || queues.serverCalls.Load() != 0 {
			t.Errorf("%d points after %d calls to the server, want 361 without calls", len(points), queues.serverCalls.Load())
		}
		s.add(key, consumer.Depth{}, errors.New("away"))
		if got := s.stats(key); got != (queueStats{LastError: "away"}) {
			t.Errorf("the statistics after a failed count are %+v", got)
		}
	})
}

func TestSeriesHaveGapsWhereNothingIsKnown(t *testing.T) {
	got := seriesOf([]sample{
		{at: 10_000, written: 5, visible: 5},
		{at: 20_000, written: 25, visible: 15},
		{at: 900_000, written: 26, visible: 16}, // long after
		{at: 910_000, written: 3, visible: 3},   // The server has removed a partition.
	}, nil, limits{})
	if got, want := fmt.Sprint(got["time"], got["visible"], got["in"], got["out"]),
		"[10 20 30 900 910] [5 15 <nil> 16 3] [<nil> 2 <nil> <nil> <nil>] [<nil> 1 <nil> <nil> <nil>]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSessionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newSessions("token"), httptest.NewRequest(http.MethodGet, root, nil)
		r.AddCookie(&http.Cookie{Name: cookieName(r), Value: s.begin()})
		testcheck.Sleep(sessionLifetime - time.Second)
		_, before := s.check(r)
		testcheck.Sleep(time.Second)
		if _, after := s.check(r); before != nil || after == nil {
			t.Errorf("the session has the error %v before its end, and %v at its end", before, after)
		}
	})
}

func TestFormsOfABody(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":["\"[[[[[[[[[[[[[[[[[[[[[[[[["]}`: "JSON Text Hex",
		`{"a":`:                                 "Text Hex",
		"17":                                    "Text Hex",
		strings.Repeat("[", 5000) + strings.Repeat("]", 5000): "Text Hex", // 50 MB if indented
	} {
		var names []string
		for _, form := range showBody(&operator.Body{Text: text}, "").Forms {
			names = append(names, form.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%.40s has the forms %s, want %s", text, got, want)
		}
	}
}

func TestSplitTree(t *testing.T) {
	partition := func(id int64, from, to string, parents ...int64) admin.Partition {
		return admin.Partition{ID: id, KeyRange: admin.KeyRange{From: from, To: to}, Parents: parents}
	}
	var got []string
	for _, row := range splitTree([]admin.Partition{
		partition(1, "", "", 0), partition(2, "80", "", 1), partition(3, "", "80", 1), partition(4, "", "40", 3), partition(5, "40", "80", 3),
	}) {
		got = append(got, fmt.Sprint(row.ID, row.Branches, row.Left, row.Width))
	}
	if got, want := strings.Join(got, ", "), "1 [] 0 100, 3 [fork] 0 50, 4 [pass fork] 0 25, 5 [pass last] 25 25, 2 [last] 50 50"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFormats(t *testing.T) {
	got := []string{formatCount(1234567), formatCount(999), formatRate(0.01), formatRate(1234.6), formatSize(1536), formatSize(1 << 20), formatAge(59.9), formatAge(3700), formatAge(86460)}
	if got, want := strings.Join(got, "; "), "1,234,567; 999; 0.1; 1,235; 1.5 KiB; 1 MiB; 59 s; 1 h 1 min; 1 d"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Closing brackets at the end must not make up for the nesting before them, because json.Indent
// writes all of that before it finds the error.
func TestMalformedJSONIsNotIndented(t *testing.T) {
	const depth, items = 1000, 20_000
	text := strings.Repeat("[", depth) + strings.Repeat("1,", items) + strings.Repeat("]", 2*depth) + strings.Repeat(",", items+depth)
	if worthIndenting([]byte(text)) {
		t.Errorf("%d bytes would be indented to %d", len(text), 2*depth*items)
	}
}

// startSampler starts a sampler that stops when the test ends.
func startSampler(t *testing.T, queues counter) *sampler {
	t.Helper()
	testsize.LimitVirtualTime(t)

	s := newSampler(queues, time.Now)
	t.Cleanup(s.close)
	return s
}
