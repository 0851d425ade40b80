package cluster_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/teststack"
)

// A throttled FIFO send leaves no deduplication ID behind, at the queue owner or through another gateway.
func TestThrottledSendCanBeRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		q := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		home, others := f.Owner("q.fifo")
		send := func(body string) object { return object{"QueueUrl": q, "MessageBody": body, "MessageGroupId": "g"} }
		home.Call("SendMessage", send("first"))
		end := f.Control.ThrottleWrites("q.fifo", 0)
		began := time.Now()
		for _, m := range []*teststack.FleetMember{home, others[0]} {
			if code := m.ErrorCode("SendMessage", send("second")); code != "RequestThrottled" {
				t.Errorf("%s responds with %s", m.Name, code)
			}
		}
		batch := home.TryBatch(t.Context(), q, []object{
			{"Id": "a", "MessageBody": "second", "MessageGroupId": "g"}, {"Id": "b", "MessageBody": "never", "MessageGroupId": "g"},
		})
		teststack.WantBatch(t, batch, "RequestThrottled")
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("three rejections took %v", took)
		}
		end()
		others[0].Call("SendMessage", send("second"))
		var bodies []string
		for _, m := range home.Receive(q, nil) {
			bodies = append(bodies, teststack.Text(m["Body"]))
		}
		if got := fmt.Sprint(bodies); got != "[first second]" {
			t.Errorf("the queue has %s", got)
		}
	})
}

// If the queue owner's response is lost, the gateway cannot promise that nothing was stored.
func TestRepeatedSendIsNotThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b", "c")
		q := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		home, others := f.Owner("q.fifo")
		others[0].Call("SendMessage", object{"QueueUrl": q, "MessageBody": "first", "MessageGroupId": "g"})
		defer f.Control.ThrottleWrites("q.fifo", 0)()
		l := &lostResponse{Fleet: f, home: home, other: others[0]}
		l.lose(func() {
			if code := l.other.ErrorCode("SendMessage", object{"QueueUrl": q, "MessageBody": "x", "MessageGroupId": "g"}); code != "ServiceUnavailable" {
				t.Errorf("got %s", code)
			}
		}, func() {})
	})
}
