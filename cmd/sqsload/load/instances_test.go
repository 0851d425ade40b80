package load

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// share runs a load in three processes and returns their reports.
func share(t *testing.T, server *fake) (runs []*report.Run) {
	t.Helper()
	endpoint, stop := server.start(t)
	defer stop()
	runs = make([]*report.Run, 3)
	var all sync.WaitGroup
	for i := range runs {
		all.Go(func() {
			r, err := Run(t.Context(), Options{
				Endpoint: endpoint, Scenario: CycleBatch, FIFO: server.fifo, Connections: 2, Duration: 2 * time.Second, BodyBytes: 200, BodyLeast: 100,
				Seed: 7, Instance: i + 1, Instances: len(runs), Visibility: time.Second,
			})
			if err != nil {
				t.Error(err)
			}
			runs[i] = r
		})
	}
	all.Wait()
	return runs
}

// Merged reports reveal violations that no single process can detect.
func TestInstances(t *testing.T) {
	for name, tc := range map[string]struct {
		server func() *fake
		want   func(*report.Run) int64
	}{
		"honest":       {func() *fake { return &fake{visibility: time.Second} }, nil},
		"honest, FIFO": {func() *fake { return &fake{visibility: time.Second, fifo: true} }, nil},
		"loses": {
			func() *fake { return &fake{visibility: time.Second, drop: func(n int) bool { return n == 50 }} },
			func(r *report.Run) int64 { return r.Ledger.Lost },
		},
		"doubles": {
			func() *fake {
				done := false
				return &fake{visibility: time.Second, lie: func(f *fake, out []*stored) []*stored {
					if len(f.deleted) >= 200 && !done {
						done = true
						f.messages = append(f.messages, f.deleted[0])
						return append(out, f.deleted[0])
					}
					return out
				}}
			},
			func(r *report.Run) int64 { return r.Ledger.Duplicates + r.Ledger.CameBack },
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runs := share(t, tc.server())
				if t.Failed() {
					return
				}
				var sent int64
				for _, r := range runs {
					sent += r.Ledger.Sent
					if r.Ledger.Lost != 0 {
						t.Errorf("one instance cannot know of loss: %+v", r.Ledger)
					}
				}
				r, err := report.Merge(runs)
				if err != nil {
					t.Fatal(err)
				}
				want := int64(0)
				if tc.want != nil {
					want = tc.want(r)
					if want != 1 {
						t.Errorf("not found: %+v", r.Ledger)
					}
				}
				if r.Ledger.Broken() != want || r.Ledger.Sent != sent || sent < 300 || r.Connections != 6 || r.Instance != 0 {
					t.Errorf("%+v", r.Ledger)
				}
				if send := r.Calls["send"]; send.Messages < 300 || send.P50MS < 4 || len(r.Series.Points) < 2 {
					t.Errorf("%+v, %d points", send, len(r.Series.Points))
				}
				if _, err := report.Merge(runs[:2]); err == nil || !strings.Contains(err.Error(), "instance 3 of 3 is missing") {
					t.Errorf("without the last report: %v", err)
				}
			})
		})
	}
}

// One connection uses many queues, and each gets its messages back.
func TestQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fake{fifo: true}
		endpoint, stop := server.start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: CycleBatch, FIFO: true, Groups: 3, Queues: 5, Connections: 2, Duration: 2 * time.Second})
		if err != nil || r.Ledger.Broken() != 0 || r.Ledger.Deleted != r.Ledger.Sent || r.Queues != 5 {
			t.Fatalf("%v: %+v", err, r)
		}
		groups := map[string]bool{}
		for _, m := range server.deleted {
			groups[m.group] = true
		}
		if len(groups) != 15 || server.queues != 5 {
			t.Errorf("%d groups in %d queues", len(groups), server.queues)
		}
	})
}
