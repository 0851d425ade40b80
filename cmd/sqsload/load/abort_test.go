package load

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// An interrupted run is reported as aborted, without claiming any loss.
func TestInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{}).start(t)
		defer stop()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		r, err := Run(ctx, Options{Endpoint: endpoint, Scenario: CycleBatch, Connections: 3, Warmup: time.Second, Duration: time.Hour})
		if !errors.Is(err, ErrCut) || r == nil {
			t.Fatalf("%v, report %v", err, r)
		}
		if r.Cut != "interrupted" || r.Ledger.Lost != 0 || r.Ledger.Broken() != 0 || r.Ledger.Sent == 0 || r.TotalErrors() != 0 {
			t.Errorf("cut %q, ledger %+v, errors %v", r.Cut, r.Ledger, r.Errors)
		}
		if send := r.Calls["send"]; send.MessagesPerSecond < 1000 || r.Seconds < 1.9 || r.Seconds > 2 {
			t.Errorf("%+v in %v s", send, r.Seconds)
		}
		if n := len(r.Series.Points); n < 3 || n > 4 || r.Series.Phases[1].Name != "measured" || r.Series.Phases[1].To < 2.9 {
			t.Errorf("%d points, phases %+v", n, r.Series.Phases)
		}
	})
}

// A run ends in bounded time when the server stops responding, and does not count the unreceived
// messages as lost.
func TestServerFallsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		endpoint, stop := (&fake{before: func(_ http.ResponseWriter, r *http.Request, _ string) bool {
			if time.Since(begin) < 3*time.Second {
				return false
			}
			<-r.Context().Done()
			return true
		}}).start(t)
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: CycleBatch, Connections: 3, Duration: 5 * time.Second})
		if took := time.Since(begin); took > 36*time.Second {
			t.Errorf("it took %s", took)
		}
		stop()
		if !errors.Is(err, ErrCut) || r == nil {
			t.Fatalf("%v, report %v", err, r)
		}
		if r.Cut != silent || r.Ledger.Broken() != 0 || r.Ledger.Sent == 0 || r.Ledger.Missing == 0 {
			t.Errorf("cut %q, ledger %+v", r.Cut, r.Ledger)
		}
	})
}

// A failure to delete the queue adds a note and does not discard the results.
func TestQueueStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{before: func(w http.ResponseWriter, _ *http.Request, action string) bool {
			if action != "DeleteQueue" {
				return false
			}
			http.Error(w, "<html>no</html>", http.StatusForbidden)
			return true
		}}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: Cycle, Connections: 2, Duration: time.Second})
		if err == nil || errors.Is(err, ErrCut) || r == nil {
			t.Fatalf("%v, report %v", err, r)
		}
		if r.Cut != "" || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "http://fake/0/q is left behind") || r.Ledger.Deleted == 0 {
			t.Errorf("cut %q, notes %q, ledger %+v", r.Cut, r.Notes, r.Ledger)
		}
	})
}

// A run that was not aborted is complete.
func TestWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{fifo: true}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: CycleBatch, FIFO: true, Groups: 7, Connections: 4, Duration: 2 * time.Second})
		if err != nil || r.Cut != "" || r.Ledger.Broken() != 0 || r.Ledger.Sent != r.Ledger.Deleted || r.Ledger.Sent < 100 {
			t.Errorf("%v: %+v", err, r)
		}
	})
}
