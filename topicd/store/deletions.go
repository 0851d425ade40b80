package store

import (
	"context"
	"log/slog"
	"time"
)

const (
	// flushFreedBytes of deleted data are worth a flush of their own.
	flushFreedBytes = 8 << 20
	// maxRepeated is how many of the latest deletions are repeated, and repeatPause how long
	// between two looks at whether it is time for that.
	maxRepeated = 1024
	repeatPause = time.Second
)

// keyRange is the keys [from, to).
type keyRange struct{ from, to []byte }

// flushDeletions gets the space of deleted data back: tables are dropped only
// when the deletion itself has left the memtable, which takes long on a store
// with little to write. On a full disk every byte is worth it.
func (s *Store) flushDeletions(b *Batch) {
	s.freed += b.freed
	s.deleted = append(s.deleted, b.deleted...)
	s.deleted = s.deleted[max(0, len(s.deleted)-maxRepeated):]
	if s.freed > 0 && Room(s.room.Load()) != RoomData {
		s.reclaim()
		return
	}
	if s.freed < flushFreedBytes {
		return
	}
	s.freed = 0
	if _, err := s.db.AsyncFlush(); err != nil {
		s.opts.Logger.Warn("flushing deletions", slog.Any("error", err))
	}
	if len(s.deleted) > 0 && !s.repeating {
		s.repeating = true
		s.wg.Go(s.repeatDeletions)
	}
}

// repeatDeletions has the latest deletions written again once pebble is at rest. Pebble looks
// once for the tables that a deletion covers, and passes over those that are being compacted: on
// a store with little to write these would stay.
func (s *Store) repeatDeletions() {
	for {
		select {
		case <-time.After(repeatPause):
		case <-s.closing:
			return
		case <-s.failed:
			return
		}
		if m := s.db.Metrics(); m.Flush.NumInProgress == 0 && m.Compact.NumInProgress == 0 {
			_ = s.Submit(context.Background(), repeatOp{s}) // refused only by a store that ends
			return
		}
	}
}

// repeatOp deletes again what was deleted. Offsets and numbers of topics are never used twice, so
// it removes nothing else.
type repeatOp struct{ s *Store }

func (repeatOp) Size() int  { return 0 }
func (repeatOp) Room() Room { return RoomNone }
func (repeatOp) Done(error) {}

func (o repeatOp) Apply(b *Batch) {
	for _, r := range o.s.deleted {
		b.keep(b.b.DeleteRange(r.from, r.to, nil))
	}
	b.freed += flushFreedBytes
	o.s.deleted, o.s.repeating = nil, false
}
