package gateway_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// Long polls that wait hold no memory for requests, however large they were and
// whether or not their length was announced.
func TestWaitingPollsHoldNothing(t *testing.T) {
	testsize.Long(t)
	p := parts{gateway: func(o *gateway.Options) { o.MaxInFlightBytes = 32 << 20 }}
	inBubble(t, p, func(t *testing.T, s *stack) {
		url := s.create("orders", nil)
		ended := make(chan int)
		const polls = 64
		for i := range polls {
			r := s.request("ReceiveMessage", object{"QueueUrl": url, "WaitTimeSeconds": 20})
			body, err := io.ReadAll(r.Body)
			testcheck.Must(t, err)
			padded := string(body) + strings.Repeat(" ", 4<<20-len(body))
			if i%2 == 0 {
				r.Body, r.ContentLength = io.NopCloser(strings.NewReader(string(body))), -1
			} else {
				r.Body, r.ContentLength = io.NopCloser(strings.NewReader(padded)), int64(len(padded))
			}
			go func() {
				got, err := s.send(t.Context(), r)
				if err != nil {
					t.Error(err)
				}
				ended <- got.status
			}()
			synctest.Wait()
		}
		s.call("SendMessage", object{"QueueUrl": url, "MessageBody": strings.Repeat("x", 1<<20)})
		s.call("PurgeQueue", object{"QueueUrl": url})
		for range polls {
			if status := <-ended; status != 200 {
				t.Errorf("a long poll ended with %d", status)
			}
		}
	})
}
