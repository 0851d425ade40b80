package load

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The queue is empty until the undeleted messages return, so a poll of 20 seconds would look like a silent server.
func TestSettlingWithLongPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runShown(t, new(fake), Options{Scenario: Cycle, Rate: 4, Connections: 1, Fail: 0.5, Wait: 20 * time.Second, Seed: 1}).json

		if r.Cut != "" || r.Broken() != 0 || r.Ledger.Again == 0 {
			t.Errorf("aborted with %q, and counted %+v; want a complete run with redeliveries", r.Cut, r.Ledger)
		}
	})
}

// The response with the first redelivery is lost, which hides its messages for another visibility timeout.
func TestSettlingOutlastsALostResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var lost atomic.Int64

		f := new(fake)
		f.before = func(w http.ResponseWriter, _ *http.Request, action string) bool {
			elapsed := time.Since(began)
			if action != "ReceiveMessage" || elapsed < 29*time.Second || elapsed > 34*time.Second {
				return false
			}

			lost.Add(int64(len(f.take(10))))
			http.Error(w, "bad gateway", http.StatusBadGateway)
			return true
		}
		r := runShown(t, f, Options{Scenario: Cycle, Duration: time.Second, Connections: 1, Fail: 0.5, Seed: 1}).json

		if lost.Load() == 0 || r.Cut != "" || r.Broken() != 0 {
			t.Errorf("lost the responses for %d messages, aborted with %q, and counted %+v; want a healthy run", lost.Load(), r.Cut, r.Ledger)
		}
	})
}
