package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// flushFreedBytes is the amount of deleted data that triggers a flush.
	flushFreedBytes = 8 << 20
	// The tables are compacted when 1/garbageShare of them is deleted data. That bounds the extra writes at
	// three bytes for each byte freed.
	garbageShare = 4
	// compactPieceBytes of tables are compacted at a time, so that Close does not wait for long.
	compactPieceBytes = 64 << 20
	// compactRoomBytes bounds the free space that compacting one piece needs, including the tables that overlap
	// it.
	compactRoomBytes = 1 << 30
)

// Reclaimer returns to the file system the space of deleted messages that share their tables with other data.
// Pebble drops only tables that a deletion covers, unless they are being compacted at that moment. It compacts
// the others only under the pressure of writes.
// The values in a blob file count as part of the table that refers to them. Once no table does, pebble deletes or
// rewrites the blob file (see valueSeparation).
type Reclaimer struct {
	s         *Store
	running   atomic.Bool
	relieving atomic.Bool  // relieve is running, and handles the recent deletions
	garbage   atomic.Int64 // bytes of deleted data that pebble left in tables since the last compaction

	mu     sync.Mutex
	recent []deletion // since the last Step

	// These belong to the step that is running.
	aged    []deletion // flushed by the last step
	resumed bool       // aged has had the deletions from before Open
}

// keyRange is the keys [from, to).
type keyRange struct{ from, to []byte }

type deletion struct {
	keyRange
	bytes int64
}

// NewReclaimer returns a Reclaimer of the store. Its owner must call Step periodically.
func (s *Store) NewReclaimer() *Reclaimer { return &Reclaimer{s: s} }

// DeletedMessages records a durable Batch.DeleteMessages and the approximate number of bytes that it freed.
func (r *Reclaimer) DeletedMessages(topic uint64, part uint32, from, to, bytes int64) {
	r.add(deletion{keyRange{messageKey(topic, part, from), messageKey(topic, part, to)}, bytes})
}

// DroppedTopic records a durable Batch.DropTopic and the approximate number of bytes that it freed.
func (r *Reclaimer) DroppedTopic(topic uint64, bytes int64) {
	from, to := topicSpan(topic)
	r.add(deletion{keyRange{from, to}, bytes})
}

func (r *Reclaimer) add(d deletion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recent = append(r.recent, d)
}

func (r *Reclaimer) takeRecent() (recent []deletion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	recent, r.recent = r.recent, nil
	return recent
}

// Step starts a step in the background unless one is running. A step flushes new deletions, and compacts the
// tables if pebble has left too much of the deletions that earlier steps flushed. It also makes an idle store
// check its free space.
func (r *Reclaimer) Step() {
	if r.relieving.Load() || r.running.Swap(true) {
		return
	}
	recent := r.takeRecent()
	noDeletions := len(recent) == 0 && len(r.aged) == 0
	if noDeletions && r.garbage.Load() == 0 && r.resumed {
		r.running.Store(false)
		r.s.queue.wake()
		return
	}
	// The committer starts the goroutine, so that Close is sure to wait for it.
	r.s.inCommitter(func() {
		r.s.wg.Go(func() {
			defer r.running.Store(false)
			if err := r.step(recent); err != nil && !errors.Is(err, context.Canceled) {
				r.s.opts.Logger.Warn("cannot reclaim the space of deleted messages", slog.Any("error", err))
			}
		})
	})
}

func (r *Reclaimer) step(recent []deletion) error {
	db := r.s.db
	aged := r.aged
	r.aged = recent
	if !r.resumed {
		earlier, err := r.s.earlierDeletions()
		if err != nil {
			return err
		}
		aged = earlier
		r.resumed = true
	}
	if len(recent) > 0 {
		if _, err := db.AsyncFlush(); err != nil {
			return err
		}
	}
	var freed int64
	for _, d := range aged {
		left, err := db.EstimateDiskUsage(d.from, d.to) // in whole blocks
		if err != nil {
			return err
		}
		freed += d.bytes
		r.garbage.Add(min(int64(left), d.bytes))
	}
	stored := r.s.storedBytes()
	if freed >= flushFreedBytes && freed*garbageShare >= stored {
		r.s.inCommitter(r.s.reclaim) // recycled write-ahead logs hold copies of the data
	}
	room := r.s.opts.MinFreeBytes + min(db.Metrics().Total().TablesSize, compactRoomBytes) // blob files are rarely copied
	if garbage := r.garbage.Load(); garbage == 0 || garbage*garbageShare < stored || r.s.Usage().Free < room {
		return nil
	}
	r.garbage.Store(0)
	return r.s.compact()
}

// earlierDeletions returns all messages that have ever been deleted, so that their space returns after a restart
// too. They are those before the start of each partition, and those of the missing topic numbers.
func (s *Store) earlierDeletions() (all []deletion, err error) {
	topics, err := s.topics()
	if err != nil {
		return nil, err
	}
	stored := s.storedBytes()
	next := uint64(0)
	for _, topic := range append(topics, math.MaxUint64) {
		if topic > next {
			all = append(all, deletion{keyRange{messageKey(next, 0, 0), messageKey(topic, 0, 0)}, stored})
		}
		states, err := s.States(topic)
		if err = cmp.Or(err, s.ctx.Err()); err != nil {
			return nil, err
		}
		for part, st := range states {
			if st.Start > 0 {
				all = append(all, deletion{keyRange{messageKey(topic, part, 0), messageKey(topic, part, st.Start)}, st.Dropped + st.Start*minBlobValueBytes})
			}
		}
		next = topic + 1
	}
	return all, nil
}

// compact compacts the data of all topics, piece by piece, until the store closes or fails.
func (s *Store) compact() error {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	tables := slices.Concat(levels...)
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int { return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey) })
	from := []byte{spaceTopic}
	for _, t := range tables {
		to := t.Smallest.UserKey
		if bytes.Compare(from, to) >= 0 {
			continue
		}
		size, err := s.db.EstimateDiskUsage(from, to) // with the values in blob files, which may be merged
		if err == nil && size >= compactPieceBytes {
			err = cmp.Or(s.db.Compact(s.ctx, from, to, false), s.ctx.Err())
			from = to
		}
		if err != nil {
			return err
		}
	}
	return s.db.Compact(s.ctx, from, []byte{spaceTopic + 1}, false)
}

// inCommitter has the committer call f, unless the store is closed.
func (s *Store) inCommitter(f func()) {
	_ = s.Submit(context.Background(), committerOp(f)) // rejected only by a store that is closed or has failed
}

type committerOp func()

func (committerOp) Size() int      { return 0 }
func (committerOp) Room() Room     { return RoomNone }
func (committerOp) Done(error)     {}
func (f committerOp) Apply(*Batch) { f() }
