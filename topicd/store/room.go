package store

import (
	"fmt"
	"log/slog"
	"math"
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

// String returns the name of the class for logs.
func (r Room) String() string {
	switch r {
	case RoomData:
		return "messages"
	case RoomReserve:
		return "all writes"
	case RoomNone:
		return "nothing"
	default:
		return fmt.Sprintf("Room(%d)", int(r))
	}
}

// reclaimInterval is the minimum time between two flushes that reclaim space on a full disk.
const reclaimInterval = 5 * time.Second

var errMessagesRejected = fmt.Errorf("%w: messages are rejected until space is freed; reads and commits still work", ErrDiskFull)

var errWritesRejected = fmt.Errorf("%w: all writes are rejected until space is freed", ErrDiskFull)

// Room returns the most demanding class that is currently accepted. It queries the file system, so the result
// can change without a write.
func (s *Store) Room() Room { return s.roomFor(s.available()) }

// Writable returns an error if writes of the class are currently rejected, because the store has failed or the
// disk is full.
func (s *Store) Writable(need Room) error {
	if err := s.Err(); err != nil {
		return err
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

// available returns the free space of the file system in bytes.
func (s *Store) available() uint64 {
	usage, err := s.opts.FS.GetDiskUsage(s.opts.Dir)
	if err != nil {
		// In-memory file systems do not report usage. If a real disk fails here, the next write reports the
		// error.
		return math.MaxUint64
	}
	return usage.AvailBytes
}

// roomFor returns the most demanding class that the free space allows. Once the free space is below a threshold,
// it must exceed that by an eighth to count as above it again, because compactions make it fluctuate.
func (s *Store) roomFor(free uint64) Room {
	was := Room(s.room.Load())
	above := func(mark int64, then Room) bool {
		if was > then {
			mark += mark / 8
		}
		return free >= uint64(mark)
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

// updateRoom checks the free disk space. The committer calls it once per round.
func (s *Store) updateRoom() Room {
	free := s.available()
	now, was := s.roomFor(free), Room(s.room.Load())
	if now == was {
		return now
	}
	s.room.Store(int32(now))
	s.metrics.setFull(now)
	attrs := []any{slog.String("dir", s.opts.Dir), slog.Uint64("available_bytes", free)}
	if now == RoomData {
		s.opts.Logger.Info("disk space recovered; accepting messages", attrs...)
		return now
	}
	attrs = append(attrs, slog.Int64("min_free_bytes", s.opts.MinFreeBytes), slog.Int64("reserve_bytes", s.opts.ReserveBytes))
	if now == RoomReserve {
		s.opts.Logger.Error("disk is full; rejecting messages", attrs...)
	} else {
		s.opts.Logger.Error("disk is full; rejecting all writes", attrs...)
	}
	if now > was {
		s.reclaimAt = time.Time{}
		s.reclaim()
	}
	return now
}

// reclaim frees space that pebble would keep. It flushes the memtable, which lets pebble drop the tables of
// deleted data, and removes the obsolete write-ahead logs that pebble keeps for recycling. The committer calls
// it.
func (s *Store) reclaim() {
	if now := time.Now(); now.Sub(s.reclaimAt) < reclaimInterval {
		return
	}
	select {
	case <-s.reclaimed:
	default:
		return // the previous reclaim is still in progress
	}
	s.reclaimAt = time.Now()
	s.freed = 0
	logs, err := s.logs()
	if err != nil {
		s.opts.Logger.Warn("cannot reclaim disk space", slog.Any("error", err))
		return
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		s.opts.Logger.Warn("cannot reclaim disk space", slog.Any("error", err))
		return
	}
	done := make(chan struct{})
	s.reclaimed = done
	s.wg.Go(func() {
		defer close(done)
		select {
		case <-flushed:
		case <-s.closing:
			return
		case <-s.failed:
			return
		}
		// The flush started a new log, so the contents of all older logs are now in tables.
		if err := s.logFS.drop(s.opts.Dir, logs); err != nil {
			s.opts.Logger.Warn("cannot remove obsolete WAL files", slog.Any("error", err))
		}
	})
}
