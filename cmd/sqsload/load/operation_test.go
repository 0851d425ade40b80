package load

import (
	"math"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

type counts struct{ due, completed, failed, timedOut, neverStarted int64 }

func outcomesOf(r *report.Run) counts {
	o := r.Operations
	return counts{o.Due, o.Completed, o.Failed, o.TimedOut, o.NeverStarted}
}

// runOn runs a load of small messages in virtual time. By default, it lasts ten seconds.
func runOn(t *testing.T, server *fake, o Options) (r *report.Run) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := server.start(t)
		defer stop()
		o.Endpoint = endpoint
		o.BodyBytes = minBody

		var err error
		if r, err = Run(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	})
	return r
}

// behavior returns when a server responds to a send that arrives at a given time of the load.
// A negative time throttles the send.
type behavior func(at time.Duration) time.Duration

func (b behavior) server() *fake { return b.serverFor("SendMessage") }

// serverFor applies the behavior to the given action instead of sends.
func (b behavior) serverFor(affected string) *fake {
	var mu sync.Mutex
	var start time.Time
	return &fake{before: func(w http.ResponseWriter, r *http.Request, action string) bool {
		if action != affected {
			return false
		}

		mu.Lock()
		if start.IsZero() {
			start = time.Now()
		}
		at := time.Since(start)
		response := b(at)
		mu.Unlock()

		if response < 0 {
			http.Error(w, `{"__type":"RequestThrottled"}`, http.StatusForbidden)
			return true
		}
		return response > at && !retry.Wait(r.Context(), response-at, nil)
	}}
}

// delayed makes every send take d, including the five milliseconds of the fake.
func delayed(d time.Duration) behavior {
	return func(at time.Duration) time.Duration { return at + d - 5*time.Millisecond }
}

func paused(from, to time.Duration) behavior {
	return func(at time.Duration) time.Duration {
		if at < from {
			return at
		}
		return max(at, to)
	}
}

func serial(each time.Duration) behavior {
	var free time.Duration
	return func(at time.Duration) time.Duration {
		free = max(free, at) + each
		return free
	}
}

func throttledFrom(from time.Duration) behavior {
	return func(at time.Duration) time.Duration {
		if at < from {
			return at
		}
		return -1
	}
}

// near allows for the two digits of the histograms.
func near(got, want float64) bool { return math.Abs(got-want) <= 0.01*want+0.01 }

// Each server gets ten sends a second, which are measured for ten seconds.
func TestKnownServers(t *testing.T) {
	testsize.Slow(t)
	const s = time.Second
	for name, tc := range map[string]struct {
		server      behavior
		connections int
		warmup      time.Duration

		want                  counts
		rate                  float64
		send, delay, response float64 // the maxima, in milliseconds
		verdict, limit        string
	}{
		"fixed delay that needs 80 connections": {
			server: delayed(8 * s), warmup: 8 * s,
			want: counts{due: 100, completed: 100}, rate: 10, send: 8000, response: 8000, verdict: "reached: 10 of 10",
		},
		"fixed delay on five connections": {
			server: delayed(s), connections: 5,
			want: counts{due: 100, completed: 50, neverStarted: 50}, rate: 4.5, send: 5500, delay: 4500, response: 1000,
			verdict: "MISSED: 4.5 of 10", limit: "Limit: sqsload's connections. All 5",
		},
		"fixed capacity": {
			server: serial(s / 5),
			want:   counts{due: 100, completed: 100}, rate: 4.9, send: 10105, response: 10105,
			verdict: "MISSED: 4.9 of 10", limit: "Limit: waiting sends",
		},
		"pause at the start": {
			server: paused(0, 3*s),
			want:   counts{due: 100, completed: 100}, rate: 10, send: 3005, response: 3005, verdict: "reached: 10 of 10",
		},
		"pause in the middle": {
			server: paused(4*s, 6*s), connections: 1,
			want: counts{due: 100, completed: 100}, rate: 10, send: 2005, delay: 1905, response: 2005, verdict: "reached: 10 of 10",
		},
		"pause at the end": {
			server: paused(8*s, 14*s),
			want:   counts{due: 100, completed: 100}, rate: 8, send: 6005, response: 6005,
			verdict: "MISSED: 8 of 10", limit: "Limit: waiting sends",
		},
		"pause beyond the timeout": {
			server: paused(5*s, 60*s),
			want:   counts{due: 100, completed: 50, timedOut: 50}, rate: 5, send: 5, response: 15000,
			verdict: "MISSED: 5 of 10", limit: "Limit: errors. 50 calls",
		},
		"throttling until the end": {
			server: throttledFrom(6 * s),
			want:   counts{due: 100, completed: 60, failed: 40}, rate: 6, send: 5, response: 5,
			verdict: "MISSED: 6 of 10", limit: "Limit: throttling. The server rejected 40",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := runOn(t, tc.server.server(), Options{Rate: 10, Connections: tc.connections, Warmup: tc.warmup})

			if got := outcomesOf(r); got != tc.want {
				t.Errorf("operations: %+v, want %+v", got, tc.want)
			}
			if got := r.Calls["send"].CallsPerSecond; got != tc.rate {
				t.Errorf("%g sends/s, want %g", got, tc.rate)
			}
			for call, want := range map[string]float64{"send": tc.send, "start delay": tc.delay, "response time": tc.response} {
				if got := r.Calls[call].MaxMS; !near(got, want) {
					t.Errorf("%s: up to %g ms, want %g", call, got, want)
				}
			}
			if v := r.Verdict(); !strings.Contains(v.Rate, tc.verdict) || !strings.HasPrefix(v.Details[0], tc.limit) {
				t.Errorf("want %q and %q in the verdict:\n%s", tc.verdict, tc.limit, v)
			}
		})
	}
}

func TestTimeoutsWithoutARate(t *testing.T) {
	r := runOn(t, paused(50*time.Millisecond, time.Minute).server(), Options{Connections: 2})
	if got := outcomesOf(r); got != (counts{due: 22, completed: 20, timedOut: 2}) || r.Errors["send: timeout"] != 2 {
		t.Errorf("operations %+v, errors %v", got, r.Errors)
	}
}

func TestNothingIsDueAfterAnEarlyEnd(t *testing.T) {
	for name, o := range map[string]Options{
		"message limit": {Rate: 9.9, Messages: 20},
		"drained":       {Rate: 9.9, Messages: 200, Scenario: Drain},
		"enough":        {Rate: 9.9, Enough: func(s series.Snapshot) bool { return s.Point.To >= 2 }},
	} {
		r := runOn(t, &fake{}, o)
		if got := outcomesOf(r); got != (counts{due: 20, completed: 20}) || r.Verdict().Flawed || r.Operations.Connections != 64 {
			t.Errorf("%s: %+v", name, r.Operations)
		}
	}
}

func TestConnectionLimit(t *testing.T) {
	for want, o := range map[int]Options{
		64:   {},
		7:    {Rate: 1, Connections: 7},
		1024: {Rate: 1},
		128:  {Rate: 1, BodyBytes: maxBody},
	} {
		if got := o.withDefaults().connectionLimit; got != want {
			t.Errorf("up to %d connections, want %d", got, want)
		}
	}
}

// Partial batches leave no new messages waiting for a later cycle.
func TestReceiversKeepUp(t *testing.T) {
	wantReceiversToKeepUp(t, 0)
}

// Redeliveries after random failures leave no new messages waiting for a later cycle.
func TestFailingReceiversKeepUp(t *testing.T) {
	testsize.Slow(t)
	wantReceiversToKeepUp(t, 0.2)
}

func wantReceiversToKeepUp(t *testing.T, fail float64) {
	t.Helper()
	server := &fake{visibility: time.Second, lie: func(_ *fake, out []*stored) []*stored { return out[:min(len(out), 4)] }}
	server.history = testfault.RecordEvents(t)
	r := runOn(t, server, Options{Scenario: CycleBatch, Rate: 4, Duration: 5 * time.Second, Fail: fail, Visibility: time.Second, Seed: 1})

	if got := r.Calls["send"].Messages; got != 200 || r.EmptyReceives != 0 {
		t.Errorf("fail %g: %d messages sent, %d empty receives", fail, got, r.EmptyReceives)
	}
	for _, p := range r.Series.Points {
		if p.Backlog != 0 {
			t.Errorf("fail %g: a backlog of %d after %g s", fail, p.Backlog, p.To)
		}
	}
}

func TestDeliveriesAfterTheLoad(t *testing.T) {
	first := sync.OnceValue(time.Now)
	server := &fake{lie: func(_ *fake, out []*stored) []*stored {
		if start := first(); time.Since(start) < 20*time.Second {
			return nil
		}
		return out
	}}
	r := runOn(t, server, Options{Scenario: Cycle, Rate: 2, Connections: 4})

	if d := r.Calls["delivery"]; d.Messages != 0 || d.MaxMS < 20_000 || d.MaxMS > 21_300 {
		t.Errorf("%d deliveries in the measured time, and a latency of up to %g ms", d.Messages, d.MaxMS)
	}
	if v := r.Verdict(); !v.Missed || !strings.HasPrefix(v.Details[0], "Limit: receives") {
		t.Errorf("the verdict is:\n%s", v)
	}
}

// Processing stops at the end of the load, which must not make the last cycles look faster.
func TestLastCyclesIncludeTheirWork(t *testing.T) {
	r := runOn(t, &fake{}, Options{Scenario: Cycle, Rate: 2, Work: 3 * time.Second})
	if c := r.Calls["life"]; !near(c.MeanMS, 3015) || !near(c.MaxMS, 3015) {
		t.Errorf("cycles took %g ms on average and up to %g ms, want 3015", c.MeanMS, c.MaxMS)
	}
}

// More connections help against a fixed delay, but not against a fixed capacity.
func TestLimitsAfterTheSend(t *testing.T) {
	testsize.Slow(t)
	const each = time.Second / 5
	for _, tc := range []struct {
		server      *fake
		connections int
		limit       string
	}{
		{serial(each).serverFor("DeleteMessage"), 0, "Limit: waiting deletes"},
		{serial(each).serverFor("DeleteMessage"), 5, "Limit: waiting deletes"},
		{serial(each).serverFor("ReceiveMessage"), 5, "Limit: waiting receives"},
		{delayed(time.Second).serverFor("DeleteMessage"), 5, "Limit: sqsload's connections"},
		{delayed(time.Second).serverFor("ReceiveMessage"), 5, "Limit: sqsload's connections"},
	} {
		r := runOn(t, tc.server, Options{Scenario: Cycle, Rate: 10, Connections: tc.connections, Warmup: 2 * time.Second})
		if v := r.Verdict(); !strings.HasPrefix(v.Details[0], tc.limit) {
			t.Errorf("%d connections: want %q in the verdict:\n%s", tc.connections, tc.limit, v)
		}
	}
}

func TestVerdictShowsTheCourse(t *testing.T) {
	const s = time.Second
	pause := Options{Rate: 10, Duration: 20 * s}
	v := runOn(t, paused(2500*time.Millisecond, 6500*time.Millisecond).server(), pause).Verdict()
	if want := "Pause: no request got a response from second 3 to 6."; !strings.Contains(v.String(), want) {
		t.Errorf("the verdict lacks %q:\n%s", want, v)
	}

	var grows behavior = func(at time.Duration) time.Duration {
		if at < 5500*time.Millisecond {
			return -1
		}
		return at
	}
	growth := Options{Rate: 10, Duration: 20 * s, Source: func(string) series.Source { return &splitting{} }}
	v = runOn(t, grows.server(), growth).Verdict()
	if want := "The rate held from second 6, for the last 14 s. The queue grew from 1 to 2 partitions."; !v.Missed || v.Held != want {
		t.Errorf("want a miss and %q:\n%s", want, v)
	}
}
