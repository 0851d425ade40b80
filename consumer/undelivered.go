package consumer

import (
	"slices"
	"sync"

	"sqsgate/consumer/lease"
)

// undelivered holds the leases of receives that failed because their epoch ended. They may be durable,
// so the next epoch returns them, unless another gateway owned the partition in between.
type undelivered struct {
	mu     sync.Mutex
	epoch  int64
	leased []lease.Delivery
}

// returnInNextEpoch leaves a call's leases for the next epoch to return. A receive with an attempt ID
// keeps them: it may have had an earlier response, and a retry returns the same messages.
func (ep *epoch) returnInNextEpoch(c *call) {
	if len(c.leased) == 0 || c.inputs[0].AttemptID != (lease.Hash{}) || ep.journal == nil {
		return
	}
	u := &ep.owner.undelivered
	u.mu.Lock()
	defer u.mu.Unlock()
	if epoch := ep.journal.Epoch(); u.epoch != epoch {
		u.epoch, u.leased = epoch, nil
	}
	u.leased = append(u.leased, c.leased...)
}

// returnUndelivered returns the leases that the previous epoch left, and their receives do not
// count. A lease that did not become durable has left a lower receive count, and is ignored.
func (ep *epoch) returnUndelivered() {
	u := &ep.owner.undelivered
	u.mu.Lock()
	epoch, leased := u.epoch, u.leased
	u.leased = nil
	u.mu.Unlock()
	if epoch+1 != ep.journal.Epoch() {
		return
	}
	for _, d := range slices.Backward(leased) { // Only the last receive of a message can be undone.
		ep.machine.ConfirmSingleResponse(d.Offset, d.Receives)
		ep.input(ep.now(), lease.Input{Kind: lease.Return, Offset: d.Offset, Attempt: d.Receives})
	}
}
