package consumer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/lease"
)

// queueOfMailboxes returns a queue with two partitions whose owners do not run, so that a test can respond for them.
func queueOfMailboxes() (*Queue, []*owner) {
	owners := []*owner{{partition: 0, mailbox: newMailbox()}, {partition: 1, mailbox: newMailbox()}}
	for _, o := range owners {
		o.publish()
	}

	q := &Queue{assignment: newAssignment(new(broadcast)), waits: new(waitList), memory: new(budget)}
	q.assignment.settled.Store(&settledOwners{served: owners, owners: map[int64]*owner{0: owners[0], 1: owners[1]}})
	return q, owners
}

// takeCall returns the only call in the mailbox of an owner.
func takeCall(t *testing.T, o *owner) *call {
	t.Helper()
	events := o.mailbox.take(nil)
	if len(events) != 1 {
		t.Fatalf("the owner has %d events, want 1", len(events))
	}

	c, ok := events[0].event.(*call)
	if !ok {
		t.Fatalf("the owner has a %T, want a call", events[0].event)
	}
	return c
}

func wantReturnOf(t *testing.T, o *owner, offset int64) {
	t.Helper()
	if in := takeCall(t, o).inputs[0]; in.Kind != lease.Return || in.Offset != offset {
		t.Errorf("the owner got %+v, want the return of offset %d", in, offset)
	}
}

func TestRetryThatFailsInOnePartitionReturnsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, owners := queueOfMailboxes()
		go func() {
			if got, err := q.Repeat(t.Context(), ReceiveRequest{Max: 10, AttemptID: "r"}); !errors.Is(err, ErrUnavailable) {
				t.Errorf("received %v, %v", got, err)
			}
		}()
		synctest.Wait()

		c := takeCall(t, owners[0])
		c.received = []Received{{Offset: 7, ReceiveCount: 1}}
		c.respond(nil)
		synctest.Wait()

		takeCall(t, owners[1]).respond(ErrUnavailable)
		synctest.Wait()
		wantReturnOf(t, owners[0], 7)
	})
}

func TestPollThatCompletesAsItsCallerLeavesIsReturned(t *testing.T) {
	q, owners := queueOfMailboxes()
	poll := newCall(lease.Input{Kind: lease.Receive})
	poll.received = []Received{{Offset: 7, ReceiveCount: 1}}
	poll.respond(nil)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := q.longPoll(ctx, ReceiveRequest{Wait: time.Hour}, poll); !errors.Is(err, ErrUnavailable) {
		t.Errorf("received %v, %v", got, err)
	}
	wantReturnOf(t, owners[0], 7)
}

func TestRefusedRequestIsNoEmptyInheritance(t *testing.T) {
	parent := &owner{mailbox: newMailbox()}
	go func() {
		<-parent.mailbox.wake
		rejectAll(parent.mailbox.close(), ErrUnavailable)
	}()

	if got, err := parent.inheritance(t.Context()); !errors.Is(err, errAncestorAbsent) {
		t.Errorf("inherited %+v, %v", got, err)
	}
}
