package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
)

// returnFirst returns the first receive of the first message, and reports whether that has ended its lease.
func (p *pauser) returnFirst() bool {
	p.step(lease.Input{Kind: lease.Return, Attempt: 1})
	receives, _ := p.m.Lease(0)
	return receives == 0
}

func TestReceiveWithCountlessRetriesIsNeverReturned(t *testing.T) {
	const responses = 300
	p := newPauser(t, lease.Config{FIFO: true})
	p.send(1, "")
	for range responses {
		p.step(lease.Input{Kind: lease.Receive, Visibility: hour, AttemptID: hash("r")})
	}
	for i := range responses - 1 {
		if p.returnFirst() {
			t.Fatalf("the lease has ended after %d of %d responses were lost", i+1, responses)
		}
	}
}

func TestRecoveredReceiveIsReturnedOnceItsResponsesAreKnown(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true})
	p.send(1, "")
	p.receive(1)
	p.restart(0)
	if p.returnFirst() {
		t.Fatal("the lease has ended, although a retry may have delivered the message")
	}
	p.m.ConfirmSingleResponse(0, 1)
	if !p.returnFirst() {
		t.Error("the message is still in flight")
	}
}

func TestLateUndoFreesTheDeliveryState(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true})
	p.send(2, "")
	p.pause(0, p.step(lease.Input{Kind: lease.Receive}).Deliveries[0])
	before := p.m.Nodes()
	if got := p.receive(1); got[0].Offset != 1 || p.m.Nodes() != before {
		t.Errorf("received %+v, and the pool has grown from %d to %d nodes", got, before, p.m.Nodes())
	}
}
