package access_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/internal/testing/teststack"
)

// An access key cannot exceed its limits, and other keys are unaffected.
func TestKeyLimits(t *testing.T) {
	t.Parallel()
	var now atomic.Int64
	now.Store(time.Now().UnixNano())
	s := authStack(t, func(o *gateway.Options) {
		o.Now = func() time.Time { return time.Unix(0, now.Load()) }
		o.KeyLimits = map[string]auth.KeyLimits{
			"ORDERS": {Queues: 3}, "SENDER": {RequestsPerSecond: 2}, "MOVER": {RequestBytes: 8 << 20},
		}
	})
	code := func(id, action string, params object) string {
		t.Helper()
		got, err := s.Do(t.Context(), as(s, id, s.Request(action, params), time.Now()))
		if err != nil {
			return err.Error()
		}
		if got.Status == http.StatusOK {
			return ""
		}
		code, _, _ := strings.Cut(got.Header.Get("X-Amzn-Query-Error"), ";")
		return fmt.Sprint(got.Status, " ", code)
	}
	// Queue limit: concurrent requests create at most three queues. Requests for existing queues
	// succeed, and other keys can create more.
	var created atomic.Int32
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			switch got := code("ORDERS", "CreateQueue", object{"QueueName": fmt.Sprint("orders-", i)}); got {
			case "":
				created.Add(1)
			case "403 OverLimit":
			default:
				t.Errorf("CreateQueue: %s", got)
			}
		})
	}
	wg.Wait()
	for i := range 3 { // the concurrent requests may have blocked each other
		if code("ORDERS", "CreateQueue", object{"QueueName": fmt.Sprint("orders-x", i)}) == "" {
			created.Add(1)
		}
	}
	if created.Load() != 3 {
		t.Errorf("%d queues were made", created.Load())
	}
	_, list := signedCall(s, "ORDERS", "ListQueues", object{})
	urls, _ := list["QueueUrls"].([]any)
	if len(urls) != 3 {
		t.Fatalf("there are %v", urls)
	}
	known := teststack.Text(urls[0])
	if got := code("ORDERS", "CreateQueue", object{"QueueName": known[strings.LastIndex(known, "/")+1:]}); got != "" {
		t.Errorf("CreateQueue of one that is there: %s", got)
	}
	if got := code("ADMIN", "CreateQueue", object{"QueueName": "orders-more"}); got != "" {
		t.Errorf("CreateQueue with a key without limits: %s", got)
	}
	if got := code("ORDERS", "DeleteQueue", object{"QueueUrl": known}) + code("ADMIN", "DeleteQueue", object{"QueueUrl": strings.Replace(known, known[strings.LastIndex(known, "/")+1:], "orders-more", 1)}); got != "" {
		t.Errorf("DeleteQueue: %s", got)
	}
	if got := code("ORDERS", "CreateQueue", object{"QueueName": "orders-again"}); got != "" {
		t.Errorf("CreateQueue with room again: %s", got)
	}
	// Request rate limit.
	send := object{"QueueUrl": teststack.Text(urls[1]), "MessageBody": "x"}
	for i, want := range []string{"", "", "403 RequestThrottled"} {
		if got := code("SENDER", "SendMessage", send); got != want {
			t.Errorf("request %d: %q, want %q", i, got, want)
		}
	}
	now.Add(int64(time.Second / 2))
	for i, want := range []string{"", "403 RequestThrottled"} {
		if got := code("SENDER", "SendMessage", send); got != want {
			t.Errorf("request %d half a second later: %q, want %q", i, got, want)
		}
	}
	if got := code("ADMIN", "SendMessage", send); got != "" {
		t.Errorf("another key: %s", got)
	}
}

func TestKeyGetsItsBytesBackAfterEachRequest(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "off", func(o *gateway.Options) { o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {RequestBytes: 100_000}} })
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop")
		s.WantAs("SHOP", "SendMessage", object{"QueueUrl": "shop", "MessageBody": strings.Repeat("x", 100_000)}, "403 RequestThrottled")
		for range 4 {
			s.WantAs("SHOP", "SendMessage", object{"QueueUrl": "shop", "MessageBody": strings.Repeat("x", 30_000)}, "200")
		}
	})
}
