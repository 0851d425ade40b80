package consumer

import (
	"fmt"
	"log/slog"
)

// defaultMaxDelayed takes about 150 MiB.
const defaultMaxDelayed = 5_000_000

// countDelayed tells the process how many delayed messages of a standard queue this
// partition has loaded.
func (ep *epoch) countDelayed(n int) {
	ep.process.delayed.charge(int64(n - ep.delayed))
	ep.delayed = n
}

// recordDelays keeps a changed DelaySeconds from applying to loaded messages after a reopen.
// It concerns messages without a delay of their own: those of Topic API writers and move tasks.
func (ep *epoch) recordDelays() {
	if ep.machine.DelaysNeedSnapshot(ep.owner.released()) {
		ep.snapshots.need()
	}
}

// crowded is a *CrowdedError when ready messages may wait behind delayed ones.
func (q *Queue) crowded() error {
	if !q.assignment.anyOwner(func(o *owner) bool { return o.crowded.Load() }) {
		return nil
	}
	return &CrowdedError{q.delayed.limit.Load()}
}

// spareDelayed is for how many more delayed messages the process has memory. Without
// any a partition loads as many as fit into its window, and messages behind them that
// are ready wait: that is told once while it lasts.
func (ep *epoch) spareDelayed() int {
	if ep.spec.FIFO {
		return 0
	}
	spare := ep.process.delayed.spare()
	crowded := spare == 0 && ep.machine.Want(0) == 0 && ep.machine.Want(1) > 0
	if ep.owner.crowded.Swap(crowded) != crowded && crowded {
		ep.log.Warn("too many delayed messages, ready ones behind them wait", slog.Int("delayed", ep.delayed))
	}
	return int(spare)
}

// CrowdedError says that more messages are delayed than the process has memory for.
type CrowdedError struct {
	Limit int64
}

func (e *CrowdedError) Error() string {
	return fmt.Sprintf("messages behind delayed ones may wait: all of the %d delayed messages are loaded that may be", e.Limit)
}
