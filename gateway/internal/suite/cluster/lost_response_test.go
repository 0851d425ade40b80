package cluster_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// lostResponse is a queue with one message that is in flight for a minute, and a gateway that does
// not own the queue.
type lostResponse struct {
	*teststack.Fleet
	home, other   *teststack.FleetMember
	queue, handle string
}

func newLostResponse(t *testing.T) *lostResponse {
	t.Helper()
	f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b", "c")
	q := f.All[0].CreateQueue("q", object{"VisibilityTimeout": "60"})
	home, others := f.Owner("q")
	home.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
	return &lostResponse{f, home, others[0], q, teststack.Text(others[0].Receive(q, nil)[0]["ReceiptHandle"])}
}

// lose runs ask and drops the owner's response to its operation. It runs meanwhile before the
// operation is retried.
func (l *lostResponse) lose(ask, meanwhile func()) {
	defer l.Net.Link(l.home.Name, l.other.Name).Hold()()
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
	l.home.Call("DeleteMessage", object{"QueueUrl": l.queue, "ReceiptHandle": l.handle})
}

func (l *lostResponse) receives(want int) {
	l.T.Helper()
	if got := l.home.Receive(l.queue, nil); len(got) != want {
		l.T.Errorf("received %d messages, want %d", len(got), want)
	}
}

// A retried operation does not affect later leases, and its client is not told that it had no effect.
func TestLostResponse(t *testing.T) {
	testsize.Slow(t)
	for name, story := range map[string]func(*lostResponse){
		"the lease of the next receive goes on": func(l *lostResponse) {
			l.lose(func() { l.other.Call("ChangeMessageVisibility", l.change(0)) }, func() { l.receives(1) })
			l.receives(0)
		},
		"what was given back is deleted": func(l *lostResponse) {
			l.lose(func() { l.other.Call("ChangeMessageVisibility", l.change(0)) }, l.delete)
		},
		"a lease is extended": func(l *lostResponse) {
			l.lose(func() { l.other.Call("ChangeMessageVisibility", l.change(120)) }, func() {})
			testcheck.Sleep(90 * time.Second)
			l.receives(0)
		},
		"what may have been extended is deleted": func(l *lostResponse) {
			l.lose(func() {
				if got := l.other.ErrorCode("ChangeMessageVisibility", l.change(120)); !strings.Contains(got, "ServiceUnavailable") {
					l.T.Errorf("answered with %s", got)
				}
			}, l.delete)
		},
		"a purge is not refused for itself": func(l *lostResponse) {
			l.lose(func() { l.other.Call("PurgeQueue", object{"QueueUrl": l.queue}) }, func() {})
			if got := l.home.ErrorCode("PurgeQueue", object{"QueueUrl": l.queue}); !strings.Contains(got, "PurgeQueueInProgress") {
				l.T.Errorf("the next purge is answered with %s", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newLostResponse(t)) })
		})
	}
}

// A move that is forwarded, and whose response is lost, is reported as in doubt and not repeated.
func TestLostMoveIsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLostResponse(t)
		target := l.home.CreateQueue("target", nil)
		for range 3 {
			l.home.Call("SendMessage", object{"QueueUrl": l.queue, "MessageBody": "x"})
		}
		ends := l.other.EndOffsets("q")
		synctest.Wait() // A move takes only messages that are loaded.
		l.lose(func() {
			if moved, err := l.other.Server.Mover().MoveBelow(t.Context(), "q", "target", ends, 2); !errors.Is(err, consumer.ErrInDoubt) {
				t.Errorf("moved %d with the error %v, want ErrInDoubt", moved, err)
			}
		}, func() {})
		left, err := l.other.Server.Mover().VisibleMessages(t.Context(), "q")
		if arrived := l.home.Count(target, "ApproximateNumberOfMessages"); err != nil || left != 1 || arrived != 2 {
			t.Errorf("%d messages are left and %d have arrived, want 1 and 2; %v", left, arrived, err)
		}
	})
}
