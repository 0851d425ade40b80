package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// sentIn returns a message whose timestamp is some time from now.
func sentIn(body string, d time.Duration) object {
	return stubMessage(body, object{"SentTimestamp": fmt.Sprint(time.Now().Add(d).UnixMilli())})
}

func TestMoveEndsAlthoughProducersSend(t *testing.T) {
	for name, tt := range map[string]struct {
		counted string
		skew    time.Duration
	}{
		"exact":                    {"2", -time.Hour},
		"the count is too low":     {"0", -time.Hour},
		"the timestamps are ahead": {"2", time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			queue := &stubQueue{path: "/q", attributes: map[string]string{"ApproximateNumberOfMessages": tt.counted}}
			from, to := newStub(t, queue), newServer(t, "")
			var receives atomic.Int32
			producer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				isReceive := strings.HasSuffix(r.Header.Get("X-Amz-Target"), "ReceiveMessage")
				if isReceive && from.deletedBodies() != "" && receives.Add(1) < 1000 {
					from.mu.Lock()
					queue.messages = append(queue.messages, sentIn(fmt.Sprint("late", receives.Load()), time.Hour))
					from.mu.Unlock()
				}
				from.ServeHTTP(w, r)
			}))
			defer producer.Close()
			from.url = producer.URL
			queue.messages = []object{sentIn("m1", tt.skew), sentIn("m2", tt.skew)}

			_, _, err := moveMessages(t.Context(), from.server, to)
			if err == nil || !strings.Contains(err.Error(), "sent after the move began") {
				t.Errorf("error: %v", err)
			}
			if deleted := from.deletedBodies(); deleted != "m1 m2" || receives.Load() > maxWorkers*(maxLateBatches+1) {
				t.Errorf("%d receives have moved %.100q", receives.Load(), deleted)
			}
		})
	}
}
