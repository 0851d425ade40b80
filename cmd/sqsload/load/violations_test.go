package load

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

// Each kind of server misbehavior is detected and classified correctly.
func TestLies(t *testing.T) {
	testsize.Slow(t)
	for name, tc := range map[string]struct {
		server  func() *fake
		options Options
		want    func(ledger.Result) int64
	}{
		"honest": {
			func() *fake { return &fake{fifo: true} },
			Options{Scenario: CycleBatch, FIFO: true, Groups: 4, Fail: .02},
			func(l ledger.Result) int64 { return 1 - l.Broken() },
		},
		"loses": {
			func() *fake { return &fake{drop: func(n int) bool { return n == 50 }} },
			Options{Scenario: CycleBatch},
			func(l ledger.Result) int64 { return l.Lost },
		},
		"doubles": {
			func() *fake {
				return &fake{lie: now(100, func(_ *fake, out []*stored) []*stored { return append(out, out[0]) })}
			},
			Options{Scenario: CycleBatch},
			func(l ledger.Result) int64 { return l.Duplicates },
		},
		"doubles for another": {
			func() *fake { return &fake{lie: now(100, (*fake).leased)} },
			Options{Scenario: CycleBatch, Fail: .1},
			func(l ledger.Result) int64 { return l.Duplicates },
		},
		"resurrects": {
			func() *fake {
				return &fake{lie: now(100, func(f *fake, out []*stored) []*stored { return append(out, f.deleted[0]) })}
			},
			Options{Scenario: CycleBatch},
			func(l ledger.Result) int64 { return l.CameBack },
		},
		"reorders": {
			func() *fake {
				return &fake{fifo: true, lie: now(100, func(_ *fake, out []*stored) []*stored {
					slices.Reverse(out)
					return out
				})}
			},
			Options{Scenario: CycleBatch, FIFO: true, Groups: 3},
			func(l ledger.Result) int64 { return l.Disorder },
		},
		"lets two have a group": {
			func() *fake { return &fake{} },
			Options{Scenario: Cycle, FIFO: true, Groups: 3, Fail: .02},
			func(l ledger.Result) int64 { return l.GroupTwice },
		},
		"damages": {
			func() *fake {
				return &fake{lie: now(100, func(_ *fake, out []*stored) []*stored {
					out[0].body = out[0].body[:len(out[0].body)-1] + "!"
					return out
				})}
			},
			Options{Scenario: CycleBatch},
			func(l ledger.Result) int64 { return l.Corrupt },
		},
		"refuses and keeps": {
			func() *fake { return &fake{reject: func(n int) bool { return n == 50 }} },
			Options{Scenario: Cycle},
			func(l ledger.Result) int64 { return l.Unsent },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			history := testfault.RecordEvents(t)
			synctest.Test(t, func(t *testing.T) {
				o := tc.options
				var stop func()
				server := tc.server()
				server.history = history
				o.Endpoint, stop = server.start(t)
				defer stop()
				o.Connections, o.Duration, o.BodyBytes = 3, 2*time.Second, 200
				r, err := Run(t.Context(), o)
				if err != nil {
					t.Fatal(err)
				}
				found := tc.want(r.Ledger)
				if found < 1 || (name != "honest" && found != r.Ledger.Broken() && name != "doubles for another") {
					t.Errorf("%+v", r.Ledger)
				}
				show(t, r)
			})
		})
	}
}

// now corrupts receives after the given number of them, once a message has been deleted.
func now(after int, lie func(*fake, []*stored) []*stored) func(*fake, []*stored) []*stored {
	n := 0
	return func(f *fake, out []*stored) []*stored {
		n++
		if n < after || n%10 != 0 || len(out) < 2 || len(f.deleted) < 20 {
			return out
		}
		return lie(f, out)
	}
}

// leased adds a message that a receiver holds.
func (f *fake) leased(out []*stored) []*stored {
	for _, m := range f.messages {
		if m.until.After(time.Now().Add(5 * time.Second)) {
			return append(out, m)
		}
	}
	return out
}

// A one-second stall delays every operation scheduled in that second, not just one call per
// connection.
func TestStallCountsForAllThatWasDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		endpoint, stop := (&fake{before: func(http.ResponseWriter, *http.Request, string) bool {
			if at := time.Since(begin); at >= 2*time.Second && at < 3*time.Second {
				testcheck.Sleep(3*time.Second - at)
			}
			return false
		}}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: Send, Connections: 4, Duration: 10 * time.Second, Rate: 100})
		if err != nil {
			t.Fatal(err)
		}
		send := r.Calls["send"]
		if send.Calls < 990 || send.Calls > 1000 {
			t.Errorf("%d calls of 1000", send.Calls)
		}
		// A tenth of the operations were scheduled in that second, and half of those waited at least half of
		// it.
		if send.P90MS > 200 || send.P99MS < 850 || send.P99MS > 1000 || send.MaxMS < 990 {
			t.Errorf("p90 %.0f, p99 %.0f, max %.0f ms", send.P90MS, send.P99MS, send.MaxMS)
		}
		var slow float64
		for _, p := range r.Series.Points {
			slow = max(slow, p.Calls["send"].P50MS)
		}
		if slow < 300 {
			t.Errorf("no second shows the stall: %.0f ms", slow)
		}
	})
}
