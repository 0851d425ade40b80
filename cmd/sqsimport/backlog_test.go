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

func TestMoveReachesAGroupThatWaitsBehindLaterArrivals(t *testing.T) {
	queue := &stubQueue{path: "/q.fifo", attributes: map[string]string{"FifoQueue": "true", "ApproximateNumberOfMessages": "1"}}
	from, to := newStub(t, queue), newServer(t, "")
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	inGroup := func(body string, sent time.Time) object {
		return stubMessage(body, object{"MessageGroupId": body, "SentTimestamp": fmt.Sprint(sent.UnixMilli())})
	}

	// The later arrivals were sent just after the start, which the move rounds up by a second.
	batches := make(chan object, 2*maxLateBatches+2)
	batches <- inGroup("old1", start.Add(-time.Hour))
	for i := range 2 * maxLateBatches {
		batches <- inGroup(fmt.Sprint("late", i), start.Add(time.Second+time.Millisecond))
	}
	batches <- inGroup("old2", start.Add(-time.Hour))
	close(batches)

	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", start.UTC().Format(http.TimeFormat))
		if strings.HasSuffix(r.Header.Get("X-Amz-Target"), "ReceiveMessage") {
			<-time.After(time.Millisecond) // The move outlasts those arrivals.
			if message, ok := <-batches; ok {
				from.mu.Lock()
				queue.messages = []object{message}
				from.mu.Unlock()
			}
		}
		from.ServeHTTP(w, r)
	}))
	defer web.Close()
	from.url = web.URL

	_, _, err := moveMessages(t.Context(), from.server, to)
	if deleted := from.deletedBodies(); deleted != "old1 old2" {
		t.Errorf("moved %q, and the error is %v", deleted, err)
	}
}
