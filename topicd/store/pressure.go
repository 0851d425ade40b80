package store

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	unknownFree = 1 << 60
	// maxHeadroom bounds the headroom of Usage.shortfall on large disks.
	maxHeadroom = 1 << 30
	// relievePause is the time between two attempts to free space.
	relievePause = 250 * time.Millisecond
	// Ops that lack space wait for at most maxHold, which is half of a gateway's request timeout. If there is
	// nothing to remove, they wait only for commitWait, because gateways commit up to a second late.
	maxHold    = 5 * time.Second
	commitWait = 1250 * time.Millisecond
)

// Usage describes the file system of the store, in bytes.
type Usage struct {
	Size    int64 // 0 if unknown
	Free    int64 // 1 EiB if unknown
	MinFree int64 // Options.MinFreeBytes
}

// Usage queries the file system.
func (s *Store) Usage() Usage {
	usage, err := s.opts.FS.GetDiskUsage(s.opts.Dir)
	if err != nil {
		// In-memory file systems do not report usage. If a real disk fails here, the next write reports the
		// error.
		usage.AvailBytes = unknownFree
	}
	free := int64(min(usage.AvailBytes, unknownFree))
	if s.inMemory() {
		free = max(0, free-s.unflushed.Load()) // No log holds that data, and its flush must not take the reserve.
	}
	return Usage{Size: int64(usage.TotalBytes), Free: free, MinFree: s.opts.MinFreeBytes}
}

// endFlush records that data has left the memtables. Pebble calls it with its lock held.
func (s *Store) endFlush(info pebble.FlushInfo) {
	if memory, ok := s.opts.FS.(*memoryFS); ok {
		memory.forgetUsage()
	}

	// A memtable is larger than its batches. Cutting the excess off keeps the error from adding up.
	if left := s.unflushed.Add(-int64(info.InputBytes)); left < 0 {
		s.unflushed.Add(-left)
	}
}

// shortfall returns how many bytes should be freed. Freeing starts at one headroom above MinFree, so that writes
// rarely wait for it, and aims at two.
func (u Usage) shortfall() int64 {
	headroom := max(min(u.Size/20, maxHeadroom), u.MinFree/4)
	if u.Free >= u.MinFree+headroom {
		return 0
	}
	return u.MinFree + 2*headroom - u.Free
}

// Urgent marks an Op that must not be overtaken. It is rejected at once if it lacks space.
type Urgent interface{ Urgent() }

// RelieveWith makes the store free space before it rejects ops. While space is short, it calls evict on a
// goroutine of its own. evict deletes about that many bytes of expendable data, if there is any, and reports the
// deletions to r. Ops that lack space wait meanwhile, and others overtake them.
func (r *Reclaimer) RelieveWith(evict func(bytes int64) error) {
	s := r.s
	s.relieved.Store(true)
	s.wg.Go(func() {
		for {
			select {
			case <-s.pressure:
			case <-s.ctx.Done():
				return
			}
			progress, err := r.relieve(evict)
			if err != nil && s.ctx.Err() == nil && !errors.Is(err, ErrClosed) {
				s.errorLog.report("cannot free disk space", err.Error())
			}
			s.inCommitter(func() { s.endAttempt(progress) }) // the round checks the space again
			select {
			case <-time.After(relievePause):
			case <-s.ctx.Done():
			}
		}
	})
	s.inCommitter(func() {}) // the disk may be full already
}

// relieve evicts data and returns its space to the file system. progress reports whether there was any.
func (r *Reclaimer) relieve(evict func(bytes int64) error) (progress bool, err error) {
	s := r.s
	want := s.Usage().shortfall()
	if want == 0 {
		return false, nil
	}
	r.relieving.Store(true)
	defer r.relieving.Store(false)
	if err := evict(want); err != nil {
		return false, err
	}
	recent := r.takeRecent()
	if len(recent) == 0 {
		if s.Room() == RoomData || r.garbage.Swap(0) == 0 {
			return false, nil
		}
		return true, s.compact()
	}
	if err := s.flushAndDropLogs(); err != nil {
		return false, err
	}
	for _, d := range recent {
		if err := s.db.Compact(s.ctx, d.from, d.to, false); err != nil || s.ctx.Err() != nil {
			r.garbage.Add(d.bytes)
			return false, err
		}
	}
	return true, nil
}

// holds reports whether ops that lack space still wait for it. The committer calls it while there are such
// classes of ops, and the disk has not been declared full.
func (s *Store) holds() bool {
	if !s.relieved.Load() {
		return false
	}
	if s.holdUntil.IsZero() {
		s.progressAt = time.Now()
		s.holdUntil = s.progressAt.Add(maxHold)
		time.AfterFunc(maxHold, s.queue.wake)
	}
	return time.Now().Before(s.holdUntil)
}

// endAttempt ends the hold early if the attempts to free space have no effect. It runs in the committer.
func (s *Store) endAttempt(progress bool) {
	if progress {
		s.progressAt = time.Now()
	} else if !s.holdUntil.IsZero() && time.Since(s.progressAt) >= commitWait {
		s.holdUntil = time.Now()
		s.queue.wake()
	}
}
