package store

import (
	"context"
	"fmt"
	"log/slog"
	"time"
)

// Room is the class of free disk space that an op needs. Each class needs less than the previous one, so the
// later classes keep working as the disk fills up.
type Room int

const (
	// RoomData is for messages and for additions to the scheme. They are rejected when less than
	// Options.MinFreeBytes are free.
	RoomData Room = iota
	// RoomReserve is for the small writes that receiving and deleting messages require, without which no space
	// would be freed. They are rejected when less than Options.ReserveBytes are free.
	RoomReserve
	// RoomNone is for ops that write nothing or that free space. They are never rejected.
	RoomNone
)

// reclaimInterval is the minimum time between two flushes that reclaim space on a full disk.
const reclaimInterval = 5 * time.Second

var errMessagesRejected = fmt.Errorf("%w: messages are rejected until space is freed; reads and commits still work", ErrDiskFull)

var errWritesRejected = fmt.Errorf("%w: all writes are rejected until space is freed", ErrDiskFull)

// Room returns the most demanding class that is currently accepted. It queries the file system, so the result
// can change without a write.
func (s *Store) Room() Room { return s.roomFor(s.Usage().Free) }

// Writable returns an error if writes of the class are currently rejected or blocked, because the store has failed, or the
// disk is full or hangs.
func (s *Store) Writable(need Room) error {
	if err := s.Err(); err != nil {
		return err
	}
	if err := s.stalls.err(); err != nil {
		return err
	}
	if s.relieved.Load() && !s.Full() {
		return nil // ops that lack space wait for it
	}
	return roomError(need, s.Room())
}

// roomError returns the error for an op of the class need when has is the most demanding class accepted, or nil.
func roomError(need, has Room) error {
	switch {
	case need >= has:
		return nil
	case has == RoomReserve:
		return errMessagesRejected
	default:
		return errWritesRejected
	}
}

// Full reports whether messages are rejected. It also has the committer check the free space, so that the result
// follows the disk even if nothing is written.
func (s *Store) Full() bool {
	s.queue.wake()
	return Room(s.declared.Load()) != RoomData
}

// roomFor returns the most demanding class that the free space allows. Once ops have been rejected below a
// threshold, the free space must exceed it by an eighth to count as above it again, because compactions make it fluctuate.
func (s *Store) roomFor(free int64) Room {
	was := Room(s.declared.Load())
	above := func(mark int64, then Room) bool {
		if was > then {
			mark += mark / 8
		}
		return free >= mark
	}
	switch {
	case above(s.opts.MinFreeBytes, RoomData):
		return RoomData
	case above(s.opts.ReserveBytes, RoomReserve):
		return RoomReserve
	default:
		return RoomNone
	}
}

// updateRoom checks the free disk space. The committer calls it once per round. hold means that ops of a more
// demanding class than has stay queued, because space is being freed.
func (s *Store) updateRoom() (has Room, hold bool) {
	usage := s.Usage()
	if usage.shortfall() > 0 {
		signal(s.pressure)
	}
	has = s.roomFor(usage.Free)
	if has > Room(s.room.Swap(int32(has))) {
		s.reclaimAt = time.Time{}
		s.reclaim()
	}

	if s.ctx.Err() != nil {
		return has, false // A closing store stops freeing space, which does not make the disk full.
	}
	if has != RoomData && Room(s.declared.Load()) == RoomData && s.holds() {
		return has, true
	}

	s.holdUntil = time.Time{}
	if has == Room(s.declared.Swap(int32(has))) {
		return has, false
	}
	s.metrics.diskFull.Set(float64(has))
	log := s.opts.Logger.With(slog.String("dir", s.opts.Dir), slog.Int64("available_bytes", usage.Free),
		slog.Int64("min_free_bytes", s.opts.MinFreeBytes), slog.Int64("reserve_bytes", s.opts.ReserveBytes))
	switch has {
	case RoomData:
		log.Info("disk space recovered; accepting messages")
	case RoomReserve:
		log.Error("disk is full; rejecting messages")
	case RoomNone:
		log.Error("disk is full; rejecting all writes")
	}
	return has, false
}

// flushDeletions reclaims the space of deleted data. Tables are dropped only once the deletion has left the
// memtable, which takes long on a store with few writes. On a full disk, any deletion triggers a flush.
func (s *Store) flushDeletions(b *Batch) {
	s.freed += b.freed
	switch {
	case s.freed > 0 && Room(s.room.Load()) != RoomData:
		s.reclaim()
	case s.freed >= flushFreedBytes:
		s.freed = 0
		if _, err := s.db.AsyncFlush(); err != nil {
			s.opts.Logger.Warn("cannot flush deletions", slog.Any("error", err))
		}
	}
}

// reclaim starts flushAndDropLogs, unless it is running or has run recently. The committer calls it.
func (s *Store) reclaim() {
	if time.Since(s.reclaimAt) < reclaimInterval || s.reclaiming.Swap(true) {
		return
	}
	s.reclaimAt = time.Now()
	s.freed = 0
	s.wg.Go(func() {
		defer s.reclaiming.Store(false)
		if err := s.flushAndDropLogs(); err != nil && s.ctx.Err() == nil {
			s.errorLog.report("cannot free disk space", err.Error())
		}
	})
}

// flushAndDropLogs frees space that pebble would keep. The flush lets pebble drop the tables of deleted data. It
// also starts a new write-ahead log, so the older ones, which pebble keeps for recycling, can be removed.
func (s *Store) flushAndDropLogs() error {
	logs, err := s.logs()
	if err == nil {
		err = s.flush(s.ctx)
	}
	if err != nil {
		return err
	}
	return s.logFS.drop(s.opts.Dir, logs)
}

// flush returns when all earlier batches are in tables.
func (s *Store) flush(ctx context.Context) error {
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
