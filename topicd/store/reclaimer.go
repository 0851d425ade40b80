package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

const (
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
// Pebble drops only tables that a deletion covers, and compacts the others only under the pressure of writes.
// The values in a blob file count as part of the table that refers to them. Once no table does, pebble deletes or
// rewrites the blob file (see valueSeparation).
type Reclaimer struct {
	s       *Store
	running atomic.Bool

	mu     sync.Mutex
	recent []deletion // since the last Step

	// These belong to the step that is running.
	aged    []deletion // flushed by the last step
	garbage int64      // bytes of deleted data that pebble left in tables since the last compaction
}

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

// Step starts a step in the background unless one is running. A step flushes new deletions, and compacts the
// tables if pebble has left too much of the deletions that earlier steps flushed.
func (r *Reclaimer) Step() {
	if r.running.Swap(true) {
		return
	}
	r.mu.Lock()
	recent := r.recent
	r.recent = nil
	r.mu.Unlock()
	if len(recent) == 0 && len(r.aged) == 0 && r.garbage == 0 {
		r.running.Store(false)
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
	db, aged := r.s.db, r.aged
	r.aged = recent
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
		r.garbage += min(int64(left), d.bytes)
	}
	stored := r.s.storedBytes()
	if freed >= flushFreedBytes && freed*garbageShare >= stored {
		r.s.inCommitter(r.s.reclaim) // recycled write-ahead logs hold copies of the data
	}
	room := uint64(r.s.opts.MinFreeBytes + min(db.Metrics().Total().TablesSize, compactRoomBytes)) // blob files are rarely copied
	if r.garbage == 0 || r.garbage*garbageShare < stored || r.s.available() < room {
		return nil
	}
	r.garbage = 0
	return r.s.compact()
}

// compact compacts the data of all topics, piece by piece, until the store closes or fails.
func (s *Store) compact() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s.wg.Go(func() {
		defer cancel()
		select {
		case <-s.closing:
		case <-s.failed:
		case <-ctx.Done():
		}
	})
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
			err, from = cmp.Or(s.db.Compact(ctx, from, to, false), ctx.Err()), to
		}
		if err != nil {
			return err
		}
	}
	return s.db.Compact(ctx, from, []byte{spaceTopic + 1}, false)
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
