package load

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// acceptingEvery returns a queue that accepts its first batch, and then one in each period.
func acceptingEvery(period time.Duration) *fake {
	f := &fake{}
	next := time.Now()
	f.before = func(w http.ResponseWriter, _ *http.Request, action string) bool {
		if !strings.HasPrefix(action, "Send") {
			return false
		}

		f.mu.Lock()
		defer f.mu.Unlock()
		if time.Now().Before(next) {
			http.Error(w, `{"__type":"com.amazonaws.sqs#RequestThrottled"}`, http.StatusBadRequest)
			return true
		}
		next = time.Now().Add(period)
		return false
	}
	return f
}

func TestFillReplacesRejectedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runShown(t, acceptingEvery(25*time.Second), Options{Scenario: Drain, Messages: 35, Connections: 5}).json
		if r.Cut != "" || r.Ledger.Deleted != 35 || r.Ledger.Rejected == 0 {
			t.Errorf("cut %q, %+v", r.Cut, r.Ledger)
		}
	})
}

func TestFillAbortsWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		s := runShown(t, acceptingEvery(time.Hour), Options{Scenario: Backlog, Messages: 30, Connections: 2})
		if took := time.Since(begin); took < 30*time.Second || took > 32*time.Second {
			t.Errorf("the run took %s", took)
		}

		s.expect(t, "the queue accepted only 10 of", true)
		s.expect(t, "send: RequestThrottled", true)
	})
}

func TestMessageLimitIsExactAroundABatch(t *testing.T) {
	testcheck.AroundBatchSize(t, batchSize, func(t *testing.T, count int) {
		for _, scenario := range []Scenario{CycleBatch, Drain} {
			got := runOn(t, &fake{}, Options{Scenario: scenario, Messages: count, Connections: 2, Duration: time.Second}).Ledger
			if got.Sent != int64(count) || got.Deleted != int64(count) || got.Broken() != 0 {
				t.Errorf("%s: the ledger is %+v, want %d messages sent and deleted", scenario, got, count)
			}
		}
	})
}
