package consumer

import (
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

func (pl *partitionLoop) countSetAside() asideCount {
	count := asideCount{all: pl.machine.SetAside()}
	if !pl.spec.FIFO {
		count.delayed = pl.machine.Counts().Delayed
	}
	return count
}

// chargeSetAside replaces what the partition has charged to the budget.
func (pl *partitionLoop) chargeSetAside(count asideCount) {
	if count == pl.charged {
		return
	}
	pl.aside.charge(int64(count.all - pl.charged.all))
	pl.aside.delayed.Add(int64(count.delayed - pl.charged.delayed))
	pl.charged = count
}

// spareSetAside returns how many more messages the process has memory to set aside. At zero, a
// partition loads only as many as fit in its window, which blocks the visible messages after them.
// That is logged once per occurrence.
func (pl *partitionLoop) spareSetAside() int {
	spare := pl.aside.spare()
	atLimit := spare == 0 && pl.machine.Want(0) == 0 && pl.machine.Want(1) > 0
	wasAtLimit := pl.owner.draft.atAsideLimit
	pl.owner.draft.atAsideLimit = atLimit
	if atLimit && !wasAtLimit {
		pl.log.Warn("delayed message limit reached; later visible messages are blocked",
			slog.Int("delayed", pl.charged.delayed), slog.Int("set_aside", pl.charged.all))
	}
	return int(spare)
}

// recordable returns how many messages a snapshot would spare the next owner from reading before it reaches new ones.
func (pl *partitionLoop) recordable() int {
	return pl.machine.SetAside() + pl.machine.Counts().InFlight
}

// recordSetAside requests a snapshot if the next owner would otherwise have to read many messages only to pass them. Before
// a hand-off, it is enough that they are larger than the snapshot.
func (pl *partitionLoop) recordSetAside() {
	p := &pl.snapshots
	count := pl.recordable()
	p.recorded = min(p.recorded, count)
	bytes := int64(count-p.recorded) * pl.average
	many := bytes >= max(recordAfterBytes, recordAfterSnapshots*p.last)
	if many || (bytes > p.last && pl.owner.handingOff()) {
		p.need()
	}
}

// snapshotForDelays requests a snapshot if the next owner could otherwise apply a changed DelaySeconds to loaded messages.
// It concerns messages without a delay of their own: those of Topic API writers and move tasks.
func (pl *partitionLoop) snapshotForDelays() {
	if pl.machine.DelaysNeedSnapshot(pl.owner.handingOff()) {
		pl.snapshots.need()
	}
}
