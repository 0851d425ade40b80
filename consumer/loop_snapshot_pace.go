package consumer

import (
	"sync"
	"time"
)

// pacedSnapshot is the write duration in ms at or above which a snapshot waits for its turn.
const pacedSnapshot = 100

// snapshotPace spreads the large snapshots of a queue's partitions over time. They share the journal's
// write quota with the appends that clients wait for. Sent together, they would delay those appends
// until the loops time out. Times are ms since the epoch.
type snapshotPace struct {
	mu      sync.Mutex
	speed   int64 // of the journal, bytes/s; 0 = not known
	next    int64 // the first turn that is free
	drained int64 // when the quota has caught up with the snapshots that were sent
}

func (p *snapshotPace) setSpeed(bytesPerSecond int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.speed = bytesPerSecond
}

// writeTime returns how long writing size bytes takes at the quota. p.mu is held.
func (p *snapshotPace) writeTime(size int64) int64 {
	if p.speed <= 0 {
		return 0
	}
	return size * 1000 / p.speed
}

// reserve returns when a snapshot of size bytes may be sent. Half of the quota stays for ops.
func (p *snapshotPace) reserve(now, size int64) (turn int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	takes := p.writeTime(size)
	if takes < pacedSnapshot {
		return now
	}
	turn = max(now, p.next)
	p.next = turn + 2*takes
	return turn
}

// sent notes a snapshot that goes to the journal.
func (p *snapshotPace) sent(now, size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drained = max(now, p.drained) + p.writeTime(size)
}

// deadline returns when an append sent at now times out. The time that it waits for quota used by
// snapshots does not count.
func (p *snapshotPace) deadline(now int64, limit time.Duration) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(now, p.drained) + limit.Milliseconds()
}

// timeout is the time from now to the deadline.
func (p *snapshotPace) timeout() time.Duration {
	now := time.Now().UnixMilli()
	return time.Duration(p.deadline(now, appendTimeout)-now) * time.Millisecond
}

// snapshot returns the snapshot that is due, or nil if it has to wait for its turn.
func (pl *partitionLoop) snapshot(now int64) []byte {
	snapshot := pl.machine.SnapshotAt(nil, pl.opts.Level())
	size := int64(len(snapshot))
	if pl.snapshots.turn == 0 {
		pl.snapshots.turn = pl.pace.reserve(now, size)
		if pl.snapshots.turn > now {
			return nil
		}
	}
	pl.pace.sent(now, size)
	pl.watermarks.appended.Add(pl.snapshots.bytes + size)
	pl.snapshots.taken(size, now)
	pl.snapshots.recorded = pl.recordable()
	pl.watermarks.setSize(pl.owner.partition, size)
	pl.bodies.Sweep(pl.machine.CommitOffset())
	return snapshot
}
