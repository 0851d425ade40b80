package load

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// A throttled send that is stored anyway is found even if it is the last one, which no receiver waits for.
func TestThrottledSendIsStored(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusServiceUnavailable} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &fake{reject: func(n int) bool { return n == 20 }, throttleStatus: status}
				endpoint, stop := server.start(t)
				defer stop()
				r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: Cycle, Connections: 1, Messages: 20, Duration: time.Minute})
				if err != nil {
					t.Fatal(err)
				}
				if l := r.Ledger; l.Sent != 19 || l.Rejected != 1 || l.Unsent != 1 {
					t.Errorf("%+v, want 19 sent and one rejected that was stored", l)
				}
			})
		})
	}
}

func TestPartlyThrottledBatchIsThrottledAndUnconfirmed(t *testing.T) {
	for text, want := range map[string]string{
		"A part of the batch was stored, and the rest was throttled.": "send: PartlyThrottled",
		"The queue is temporarily unavailable.":                       "send: ServiceUnavailableException",
	} {
		server := &fake{before: func(w http.ResponseWriter, _ *http.Request, action string) bool {
			if action != "SendMessageBatch" {
				return false
			}
			http.Error(w, `{"__type":"com.amazon.coral.service#ServiceUnavailableException","message":"`+text+`"}`, http.StatusServiceUnavailable)
			return true
		}}

		r := runOn(t, server, Options{Scenario: CycleBatch, Connections: 1, Messages: 20, Duration: time.Minute})

		if l := r.Ledger; r.Errors[want] != 2 || l.Sent != 0 || l.Rejected != 0 || l.Unsure != 20 {
			t.Errorf("the errors are %v and the ledger is %+v, want two of %q and 20 unconfirmed messages", r.Errors, l, want)
		}
	}
}
