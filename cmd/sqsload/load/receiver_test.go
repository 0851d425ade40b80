package load

import (
	"testing"
	"testing/synctest"
	"time"
)

// A receiver that works for longer than the visibility timeout keeps its messages by renewals.
func TestWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fake{visibility: 2 * time.Second}
		endpoint, stop := server.start(t)
		defer stop()
		r, err := Run(t.Context(), Options{
			Endpoint: endpoint, Scenario: CycleBatch, Connections: 3, Duration: 20 * time.Second,
			Visibility: 2 * time.Second, Work: 5 * time.Second,
		})
		if err != nil || r.Ledger.Broken() != 0 || r.Ledger.Again != 0 || r.Ledger.Deleted != r.Ledger.Sent || r.Ledger.Sent < 90 {
			t.Fatalf("%v: %+v", err, r)
		}
		if calls := r.Calls["renew"].Calls; calls < 3*4*3 || server.renewed < int(calls) {
			t.Errorf("%d renewals, %d at the server", calls, server.renewed)
		}
		if p50 := r.Calls["life"].P50MS; p50 < 5000 || p50 > 5200 {
			t.Errorf("a life takes %.0f ms", p50)
		}
	})
}

// A load does not wait for receivers that would still work for an hour.
func TestWorkEndsWithTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{}).start(t)
		defer stop()
		begin := time.Now()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: Cycle, Connections: 2, Duration: 3 * time.Second, Work: time.Hour})
		if took := time.Since(begin); err != nil || r.Ledger.Deleted != 2 || took > 5*time.Second {
			t.Errorf("%v after %s: %+v", err, took, r)
		}
	})
}

// The hot group's latency is reported separately from that of the other groups.
func TestHotKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{fifo: true}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: HotKey, Groups: 50, Connections: 8, Duration: 5 * time.Second})
		if err != nil || r.Broken() != 0 || !r.FIFO || r.Skew != hotSkew {
			t.Fatalf("%v: %+v", err, r)
		}
		hot, others, all := r.Calls["hot group: delivery"], r.Calls["others: delivery"], r.Calls["delivery"]
		if hot.Messages < 100 || others.Messages < 100 || hot.Messages+others.Messages != all.Messages {
			t.Errorf("%d hot, %d others, %d in all", hot.Messages, others.Messages, all.Messages)
		}
		if hot.MeanMS <= others.MeanMS {
			t.Errorf("a message of the hot group takes %.1f ms, another %.1f ms", hot.MeanMS, others.MeanMS)
		}
		if sends := r.Calls["hot group: send"].Calls + r.Calls["others: send"].Calls; sends != r.Calls["send"].Calls {
			t.Errorf("%d sends of %d", sends, r.Calls["send"].Calls)
		}
	})
}
