package gateway_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// lostResponse is a queue with one message that is in flight for a minute, and a gateway that does
// not own the queue.
type lostResponse struct {
	*fleet
	home, other   *fleetMember
	queue, handle string
}

func newLostResponse(t *testing.T) *lostResponse {
	t.Helper()
	f := newVirtualFleet(t, "a", "b", "c")
	q := f.all[0].create("q", object{"VisibilityTimeout": "60"})
	home, others := f.home("q")
	home.call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
	return &lostResponse{f, home, others[0], q, text(others[0].messages(q, nil)[0]["ReceiptHandle"])}
}

// lose runs ask and drops the owner's response to its operation. It runs meanwhile before the
// operation is retried.
func (l *lostResponse) lose(ask, meanwhile func()) {
	defer l.net.way(l.home.name, l.other.name).hold()()
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		ask()
	}()
	testcheck.Sleep(100 * time.Millisecond)
	meanwhile()
	<-responded
}

func (l *lostResponse) change(seconds int) object {
	return object{"QueueUrl": l.queue, "ReceiptHandle": l.handle, "VisibilityTimeout": seconds}
}

func (l *lostResponse) delete() {
	l.home.call("DeleteMessage", object{"QueueUrl": l.queue, "ReceiptHandle": l.handle})
}

func (l *lostResponse) receives(want int) {
	l.t.Helper()
	if got := l.home.messages(l.queue, nil); len(got) != want {
		l.t.Errorf("received %d messages, want %d", len(got), want)
	}
}

// A retried operation does not affect later leases, and its client is not told that it had no effect.
func TestLostResponse(t *testing.T) {
	testsize.Slow(t)
	for name, story := range map[string]func(*lostResponse){
		"the lease of the next receive goes on": func(l *lostResponse) {
			l.lose(func() { l.other.call("ChangeMessageVisibility", l.change(0)) }, func() { l.receives(1) })
			l.receives(0)
		},
		"what was given back is deleted": func(l *lostResponse) {
			l.lose(func() { l.other.call("ChangeMessageVisibility", l.change(0)) }, l.delete)
		},
		"a lease is extended": func(l *lostResponse) {
			l.lose(func() { l.other.call("ChangeMessageVisibility", l.change(120)) }, func() {})
			testcheck.Sleep(90 * time.Second)
			l.receives(0)
		},
		"what may have been extended is deleted": func(l *lostResponse) {
			l.lose(func() {
				if got := l.other.rejected("ChangeMessageVisibility", l.change(120)); !strings.Contains(got, "ServiceUnavailable") {
					l.t.Errorf("answered with %s", got)
				}
			}, l.delete)
		},
		"a purge is not refused for itself": func(l *lostResponse) {
			l.lose(func() { l.other.call("PurgeQueue", object{"QueueUrl": l.queue}) }, func() {})
			if got := l.home.rejected("PurgeQueue", object{"QueueUrl": l.queue}); !strings.Contains(got, "PurgeQueueInProgress") {
				l.t.Errorf("the next purge is answered with %s", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newLostResponse(t)) })
		})
	}
}
