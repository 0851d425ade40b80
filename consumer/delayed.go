package consumer

import (
	"fmt"
	"log/slog"
)

// defaultMaxDelayed takes about 150 MiB.
const defaultMaxDelayed = 5_000_000

// countDelayed charges the process's budget for the n delayed messages that this partition of a
// standard queue has loaded.
func (ep *epoch) countDelayed(n int) {
	ep.delayedBudget.charge(int64(n - ep.delayed))
	ep.delayed = n
}

// recordDelays keeps a changed DelaySeconds from applying to loaded messages after a reopen.
// It concerns messages without a delay of their own: those of Topic API writers and move tasks.
func (ep *epoch) recordDelays() {
	if ep.machine.DelaysNeedSnapshot(ep.owner.handingOff()) {
		ep.snapshots.need()
	}
}

// delayLimitError returns a *CrowdedError if visible messages may be blocked by delayed ones.
func (q *Queue) delayLimitError() error {
	if !q.assignment.anyOwner(func(o *owner) bool { return o.delayLimited.Load() }) {
		return nil
	}
	return &CrowdedError{q.delayedBudget.limit.Load()}
}

// spareDelayed returns how many more delayed messages the process has memory for. At zero, a
// partition loads only as many as fit in its window, which blocks the visible messages after them.
// That is logged once per occurrence.
func (ep *epoch) spareDelayed() int {
	if ep.spec.FIFO {
		return 0
	}
	spare := ep.delayedBudget.spare()
	delayLimited := spare == 0 && ep.machine.Want(0) == 0 && ep.machine.Want(1) > 0
	if ep.owner.delayLimited.Swap(delayLimited) != delayLimited && delayLimited {
		ep.log.Warn("delayed message limit reached; later visible messages are blocked", slog.Int("delayed", ep.delayed))
	}
	return int(spare)
}

// CrowdedError says that more messages are delayed than the process has memory for.
type CrowdedError struct {
	Limit int64
}

func (e *CrowdedError) Error() string {
	return fmt.Sprintf("delayed message limit (%d) reached; later visible messages may be blocked", e.Limit)
}
