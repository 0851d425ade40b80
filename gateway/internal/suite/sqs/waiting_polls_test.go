package sqs_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// Long polls that wait hold no memory for requests, however large they were and
// whether or not their length was announced.
func TestWaitingPollsHoldNothing(t *testing.T) {
	testsize.Long(t)
	p := teststack.Options{Gateway: func(o *gateway.Options) { o.MaxInFlightBytes = 32 << 20 }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("orders", nil)
		ended := make(chan int)
		const polls = 64
		for i := range polls {
			r := s.Request("ReceiveMessage", object{"QueueUrl": url, "WaitTimeSeconds": 20})
			body, err := io.ReadAll(r.Body)
			testcheck.Must(t, err)
			padded := string(body) + strings.Repeat(" ", 4<<20-len(body))
			if i%2 == 0 {
				r.Body, r.ContentLength = io.NopCloser(strings.NewReader(string(body))), -1
			} else {
				r.Body, r.ContentLength = io.NopCloser(strings.NewReader(padded)), int64(len(padded))
			}
			go func() {
				got, err := s.Do(t.Context(), r)
				if err != nil {
					t.Error(err)
				}
				ended <- got.Status
			}()
			synctest.Wait()
		}
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": strings.Repeat("x", 1<<20)})
		s.Call("PurgeQueue", object{"QueueUrl": url})
		for range polls {
			if status := <-ended; status != 200 {
				t.Errorf("a long poll ended with %d", status)
			}
		}
	})
}
