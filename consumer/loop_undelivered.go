package consumer

import (
	"slices"
	"sync"

	"sqsgate/consumer/lease"
)

// undelivered holds the leases of receives that failed because their loop ended. They may be durable,
// so the next loop returns them, unless another gateway owned the partition in between.
type undelivered struct {
	mu     sync.Mutex
	epoch  int64 // of the journal that they were appended to
	leased []lease.Delivery
}

// returnInNextLoop leaves a call's leases for the next loop to return. A receive with an attempt ID
// keeps them: it may have had an earlier response, and a retry returns the same messages.
func (pl *partitionLoop) returnInNextLoop(c *call) {
	if len(c.leased) == 0 || c.inputs[0].AttemptID != (lease.Hash{}) || pl.journal == nil {
		return
	}
	u := &pl.owner.undelivered
	u.mu.Lock()
	defer u.mu.Unlock()
	if epoch := pl.journal.Epoch(); u.epoch != epoch {
		u.epoch, u.leased = epoch, nil
	}
	u.leased = append(u.leased, c.leased...)
}

// returnUndelivered returns the leases that the previous loop left, and their receives do not
// count. A lease that did not become durable has left a lower receive count, and is ignored.
func (pl *partitionLoop) returnUndelivered() {
	u := &pl.owner.undelivered
	u.mu.Lock()
	epoch, leased := u.epoch, u.leased
	u.leased = nil
	u.mu.Unlock()
	if epoch+1 != pl.journal.Epoch() {
		return
	}
	for _, d := range slices.Backward(leased) { // Only the last receive of a message can be undone.
		pl.machine.ConfirmSingleResponse(d.Offset, d.Receives)
		pl.input(pl.now(), lease.Input{Kind: lease.Return, Offset: d.Offset, Attempt: d.Receives})
	}
}
