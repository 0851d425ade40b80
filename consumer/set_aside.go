package consumer

import (
	"fmt"
	"log/slog"
	"sync/atomic"
)

const (
	// defaultMaxDelayed takes about 150 MiB.
	defaultMaxDelayed = 5_000_000
	// A snapshot is due when the messages that were set aside or leased since the last one have recordAfterBytes,
	// and recordAfterSnapshots times the size of that snapshot. A cluster reads the former in 2 s.
	recordAfterBytes     = 4 << 20
	recordAfterSnapshots = 16
)

// asideBudget bounds the messages that the partitions of a process have set aside (lease.Machine.SetAside).
type asideBudget struct {
	*budget
	delayed atomic.Int64 // how many of them are delayed
}

// asideCount is the part of one partition in that budget.
type asideCount struct{ all, delayed int }

func (ep *epoch) countSetAside() asideCount {
	count := asideCount{all: ep.machine.SetAside()}
	if !ep.spec.FIFO {
		count.delayed = ep.machine.Counts().Delayed
	}
	return count
}

// chargeSetAside replaces what the partition has charged to the budget.
func (ep *epoch) chargeSetAside(count asideCount) {
	if count == ep.charged {
		return
	}
	ep.aside.charge(int64(count.all - ep.charged.all))
	ep.aside.delayed.Add(int64(count.delayed - ep.charged.delayed))
	ep.charged = count
}

// spareSetAside returns how many more messages the process has memory to set aside. At zero, a
// partition loads only as many as fit in its window, which blocks the visible messages after them.
// That is logged once per occurrence.
func (ep *epoch) spareSetAside() int {
	spare := ep.aside.spare()
	crowded := spare == 0 && ep.machine.Want(0) == 0 && ep.machine.Want(1) > 0
	if ep.owner.crowded.Swap(crowded) != crowded && crowded {
		ep.log.Warn("delayed message limit reached; later visible messages are blocked",
			slog.Int("delayed", ep.charged.delayed), slog.Int("set_aside", ep.charged.all))
	}
	return int(spare)
}

// recordable returns how many messages a snapshot would spare the next owner from reading before it reaches new ones.
func (ep *epoch) recordable() int { return ep.machine.SetAside() + ep.machine.Counts().InFlight }

// recordSetAside requests a snapshot if the next owner would otherwise have to read many messages only to pass them. Before
// a hand-off, it is enough that they are larger than the snapshot.
func (ep *epoch) recordSetAside() {
	p := &ep.snapshots
	count := ep.recordable()
	p.recorded = min(p.recorded, count)
	bytes := int64(count-p.recorded) * ep.average
	many := bytes >= max(recordAfterBytes, recordAfterSnapshots*p.last)
	if many || (bytes > p.last && ep.owner.handingOff()) {
		p.need()
	}
}

// recordDelays keeps a changed DelaySeconds from applying to loaded messages after a reopen.
// It concerns messages without a delay of their own: those of Topic API writers and move tasks.
func (ep *epoch) recordDelays() {
	if ep.machine.DelaysNeedSnapshot(ep.owner.handingOff()) {
		ep.snapshots.need()
	}
}

// crowdedError returns a *CrowdedError if visible messages may be blocked by those that are set aside.
func (q *Queue) crowdedError() error {
	if !q.assignment.anyOwner(func(o *owner) bool { return o.crowded.Load() }) {
		return nil
	}
	return &CrowdedError{q.aside.limit.Load()}
}

// CrowdedError says that more messages are set aside than the process has memory for. See Options.MaxDelayed.
type CrowdedError struct {
	Limit int64
}

func (e *CrowdedError) Error() string {
	return fmt.Sprintf("delayed message limit (%d) reached; later visible messages may be blocked", e.Limit)
}
