package load

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// runShown runs a load on a fake queue. By default, it has 100 operations and a latency bound of two seconds.
func runShown(t *testing.T, f *fake, o Options) shown {
	t.Helper()
	endpoint, stop := f.start(t)
	defer stop()

	o.Endpoint = endpoint
	o.BodyBytes = 100
	o.Rate = cmp.Or(o.Rate, 20)
	o.Duration = cmp.Or(o.Duration, 5*time.Second)
	o.Topics = cmp.Or[Topics](o.Topics, &fakeTopics{queue: f})
	if o.fills() {
		o.Messages = cmp.Or(o.Messages, 200)
	}

	r, err := Run(t.Context(), o)
	if r == nil || (err != nil) != (r.Cut != "") {
		t.Fatalf("%v; report: %+v", err, r)
	}
	r.Result = &report.Result{P99BoundMS: 2000}
	return show(t, r)
}

// Every scenario reports exactly the injected fault, with the default numbers of groups and connections.
func TestLiesInEachScenario(t *testing.T) {
	testsize.Slow(t)
	for name, check := range map[string]func(*testing.T, Options){
		"honest": checkHonest, "vanishes": checkVanishing, "slow sends": checkSlowSends, "late": checkLate,
	} {
		for _, scenario := range []Scenario{Send, SendBatch, Cycle, CycleBatch, Soak, HotKey, Drain, Backlog, Mixed} {
			t.Run(name+"/"+string(scenario), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { check(t, Options{Scenario: scenario, Seed: 1}) })
			})
		}
	}
}

func checkHonest(t *testing.T, o Options) {
	o.FIFO = true
	o.Fail = 0.2
	o.Visibility = 3 * time.Second
	f := &fake{fifo: true, visibility: o.Visibility}
	s := runShown(t, f, o)

	l := s.json.Ledger
	if l.Broken()+l.Missing != 0 || (o.receives() && len(f.messages) > 0) {
		t.Errorf("%d messages are left: %+v", len(f.messages), l)
	}
	s.expect(t, "late deliveries", false)
	s.expect(t, "redelivery was not checked", false)
}

func checkVanishing(t *testing.T, o Options) {
	o.Fail = 0.2
	o.Visibility = time.Second
	f := &fake{fifo: o.Scenario == HotKey, vanish: true, visibility: o.Visibility}
	l := runShown(t, f, o).json.Ledger

	var want int64
	if o.receives() {
		want = max(int64(len(f.messages)), 1)
	}
	if l.Lost != want || l.Broken() != want {
		t.Errorf("want %d lost: %+v", want, l)
	}
}

func checkSlowSends(t *testing.T, o Options) {
	var sends atomic.Int64
	f := &fake{fifo: o.Scenario == HotKey, before: func(_ http.ResponseWriter, _ *http.Request, action string) bool {
		if strings.HasPrefix(action, "Send") && sends.Add(1)%20 == 0 {
			testcheck.Sleep(300 * time.Millisecond)
		}
		return false
	}}
	s := runShown(t, f, o)

	p50, p99 := 5*time.Millisecond, 305*time.Millisecond
	if o.Scenario == Drain { // It sends only before the measurement.
		p50, p99 = 0, 0
	}
	checkPercentiles(t, s.json.Calls["send"], p50, p99)
	s.expect(t, "late deliveries", false)
}

// checkLate delays every message by three seconds, as a delay queue does.
func checkLate(t *testing.T, o Options) {
	f := &fake{fifo: o.Scenario == HotKey, hide: func(int) time.Duration { return 3 * time.Second }}
	s := runShown(t, f, o)
	if s.json.Broken() != 0 {
		t.Errorf("%+v", s.json.Ledger)
	}
	if !o.receives() || o.fills() {
		s.expect(t, "late deliveries", false)
		return
	}

	slices.Sort(f.waits)
	last := len(f.waits) - 1
	delivery := s.json.Calls["delivery"]
	checkPercentiles(t, delivery, f.waits[last/2], f.waits[last*99/100])
	s.expect(t, fmt.Sprintf("Late deliveries: the p99 from send to receive was %.1f ms", delivery.P99MS), true)
}

// checkPercentiles allows for the histogram's precision.
func checkPercentiles(t *testing.T, c report.Call, p50, p99 time.Duration) {
	t.Helper()
	near := func(ms float64, want time.Duration) bool {
		return math.Abs(ms/1000-want.Seconds()) <= 0.01*want.Seconds()
	}
	if !near(c.P50MS, p50) || !near(c.P99MS, p99) {
		t.Errorf("p50 of %g ms and p99 of %g ms, want %s and %s", c.P50MS, c.P99MS, p50, p99)
	}
}

// With the default groups and connections, no connection of this load sends to a group twice.
func TestLiesAboutOrderAcrossConnections(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		f := &fake{fifo: true, hide: func(n int) time.Duration {
			if n <= 200 {
				return 15 * time.Second
			}
			return 0
		}}
		l := runShown(t, f, Options{Scenario: CycleBatch, FIFO: true, Duration: 10 * time.Second}).json.Ledger

		var overtaken int64
		newest := map[string]time.Time{}
		for _, m := range f.deleted {
			if m.at.Before(newest[m.group]) {
				overtaken++
			} else {
				newest[m.group] = m.at
			}
		}
		if overtaken == 0 || l.Disorder != overtaken || l.Broken() != overtaken {
			t.Errorf("%d messages were overtaken: %+v", overtaken, l)
		}
	})
}

func TestOmittedChecksAreNamed(t *testing.T) {
	for _, tc := range []struct {
		options Options
		want    string
	}{
		{Options{Scenario: Cycle, Fail: 0.999, Visibility: 61 * time.Second}, "Redelivery was not checked for 4 of"},
		{Options{Scenario: Cycle, Fail: 0.999, Queue: "existing", AllowUntagged: true}, "Redelivery was not checked for 4 of"},
		{Options{Scenario: Cycle, FIFO: true}, "Order was not checked"},
		{Options{Scenario: Mixed, TopicWriters: 3}, "no topic reader ran"},
		{Options{Scenario: Mixed, TopicReaders: 1}, "no topic writer ran"},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := tc.options
			o.Seed = 1
			o.Connections = 2
			o.Duration = 200 * time.Millisecond

			s := runShown(t, &fake{}, o)
			s.expect(t, "nothing lost, duplicated or corrupt", true)
			s.expect(t, tc.want, true)
		})
	}
}
