package gateway_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// newFaultyFleet is a fleet in virtual time whose topic server takes injected faults.
func newFaultyFleet(t *testing.T, names ...string) *fleet {
	t.Helper()
	return (&fleet{t: t, net: newNetwork(), before: func() {}}).open(names)
}

// A throttled FIFO send leaves no deduplication ID behind, at the queue owner or through another gateway.
func TestThrottledSendCanBeRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFaultyFleet(t, "a", "b")
		q := f.all[0].create("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		home, others := f.home("q.fifo")
		send := func(body string) object { return object{"QueueUrl": q, "MessageBody": body, "MessageGroupId": "g"} }
		home.call("SendMessage", send("first"))
		end := f.control.ThrottleWrites("q.fifo", 0)
		began := time.Now()
		for _, m := range []*fleetMember{home, others[0]} {
			if code := m.rejected("SendMessage", send("second")); code != "RequestThrottled" {
				t.Errorf("%s responds with %s", m.name, code)
			}
		}
		batch := home.tryBatch(t.Context(), q, []object{
			{"Id": "a", "MessageBody": "second", "MessageGroupId": "g"}, {"Id": "b", "MessageBody": "never", "MessageGroupId": "g"},
		})
		wantReply(t, batch, "RequestThrottled")
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("three rejections took %v", took)
		}
		end()
		others[0].call("SendMessage", send("second"))
		var bodies []string
		for _, m := range home.messages(q, nil) {
			bodies = append(bodies, text(m["Body"]))
		}
		if got := fmt.Sprint(bodies); got != "[first second]" {
			t.Errorf("the queue has %s", got)
		}
	})
}

// If the queue owner's response is lost, the gateway cannot promise that nothing was stored.
func TestRepeatedSendIsNotThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFaultyFleet(t, "a", "b", "c")
		q := f.all[0].create("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		home, others := f.home("q.fifo")
		others[0].call("SendMessage", object{"QueueUrl": q, "MessageBody": "first", "MessageGroupId": "g"})
		defer f.control.ThrottleWrites("q.fifo", 0)()
		l := &lostResponse{fleet: f, home: home, other: others[0]}
		l.lose(func() {
			if code := l.other.rejected("SendMessage", object{"QueueUrl": q, "MessageBody": "x", "MessageGroupId": "g"}); code != "ServiceUnavailable" {
				t.Errorf("got %s", code)
			}
		}, func() {})
	})
}
