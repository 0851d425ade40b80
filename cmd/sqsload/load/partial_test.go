package load

import (
	"encoding/json"
	"net/http"
	"strconv"
	"testing"
	"time"
)

// accepting returns a server that accepts the first n entries of each batch of an action. The batch has no effect.
func accepting(affected string, n int) *fake {
	response := map[string][]map[string]string{}
	for i := range batchSize {
		id := strconv.Itoa(i)
		if i < n {
			response["Successful"] = append(response["Successful"], map[string]string{"Id": id})
		} else {
			response["Failed"] = append(response["Failed"], map[string]string{"Id": id, "Code": throttled})
		}
	}

	return &fake{before: func(w http.ResponseWriter, _ *http.Request, action string) bool {
		if action != affected {
			return false
		}
		_ = json.NewEncoder(w).Encode(response) // The client may have gone.
		return true
	}}
}

func TestVerdictCountsAcceptedEntries(t *testing.T) {
	for name, tc := range map[string]struct {
		server  *fake
		options Options
		want    string
	}{
		"no sends":     {accepting("SendMessageBatch", 0), Options{Scenario: SendBatch}, "0 of 20 messages/s (0"},
		"some sends":   {accepting("SendMessageBatch", 3), Options{Scenario: SendBatch, Warmup: time.Second}, "6 of 20 messages/s (0.6"},
		"some deletes": {accepting("DeleteMessageBatch", 8), Options{Scenario: CycleBatch}, "16 of 20 messages/s (1.6"},
	} {
		t.Run(name, func(t *testing.T) {
			tc.options.Rate = 2
			tc.options.Connections = 1
			r := runOn(t, tc.server, tc.options)

			want := "Target rate MISSED: " + tc.want + " of 2 operations/s)"
			if got := r.Verdict().Rate; got != want {
				t.Errorf("%q, want %q", got, want)
			}
			if got := outcomesOf(r); got != (counts{due: 20, failed: 20}) {
				t.Errorf("%+v, want 20 failed operations", got)
			}
		})
	}
}

func TestFailedCallCancelsTheAcceptedShare(t *testing.T) {
	var m meter
	m.countEntries(batchSize, 1)
	m.degrade(failed)
	if got := m.current.acceptedShare(); got != 0.9 {
		t.Errorf("the share after a rejected entry is %g, want 0.9", got)
	}

	m.degrade(timedOut)
	if got := m.current.acceptedShare(); got != 0 {
		t.Errorf("the share after a timeout is %g, want 0", got)
	}
}
