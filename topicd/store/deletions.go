package store

import (
	"context"
	"log/slog"
	"time"
)

const (
	// flushFreedBytes is the amount of deleted data that triggers a flush.
	flushFreedBytes = 8 << 20
	// maxRepeated is how many of the latest deletions are repeated. repeatPollInterval is how often
	// repeatDeletions checks whether pebble is idle.
	maxRepeated        = 1024
	repeatPollInterval = time.Second
)

// keyRange is the keys [from, to).
type keyRange struct{ from, to []byte }

// flushDeletions reclaims the space of deleted data. Tables are dropped only once the deletion has left the
// memtable, which takes long on a store with few writes. On a full disk, any deletion triggers a flush.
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
		s.opts.Logger.Warn("cannot flush deletions", slog.Any("error", err))
	}
	if len(s.deleted) > 0 && !s.repeating {
		s.repeating = true
		s.wg.Go(s.repeatDeletions)
	}
}

// repeatDeletions writes the latest deletions again once pebble is idle. Pebble searches only once for the
// tables that a deletion covers, and skips those that are being compacted. On a store with few writes, these
// tables would remain.
func (s *Store) repeatDeletions() {
	for {
		select {
		case <-time.After(repeatPollInterval):
		case <-s.ctx.Done():
			return
		}
		if m := s.db.Metrics(); m.Flush.NumInProgress == 0 && m.Compact.NumInProgress == 0 {
			_ = s.Submit(context.Background(), repeatOp{s}) // rejected only by a store that is closed or has failed
			return
		}
	}
}

// repeatOp writes the latest deletions again. Offsets and topic numbers are never reused, so it removes nothing
// else.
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
