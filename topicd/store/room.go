package store

import (
	"fmt"
	"log/slog"
	"math"
	"time"
)

// Room is what an op needs of the disk. Each needs less than the one before it, so
// that what comes later still works when the disk fills up.
type Room int

const (
	// RoomData is needed by messages and by whatever adds to the scheme. Refused when less
	// than Options.MinFreeBytes are free.
	RoomData Room = iota
	// RoomReserve is needed by small writes without which nothing can be received and
	// deleted, and so no space comes back. Refused when less than Options.ReserveBytes are free.
	RoomReserve
	// RoomNone is for ops that write nothing or that free space. They are never refused.
	RoomNone
)

// String is the word of logs.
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

// reclaimPause is the time between two flushes that get space back on a full disk.
const reclaimPause = 5 * time.Second

var errNoData = fmt.Errorf("%w: messages are refused until there is room, reading and committing go on", ErrDiskFull)

var errNothing = fmt.Errorf("%w: no write is taken until there is room", ErrDiskFull)

// Room is the least need that is met at present: what an op that needs more is refused.
// It asks the file system, so that the answer changes without a write.
func (s *Store) Room() Room { return s.roomFor(s.available()) }

// Writable returns why data with a need is refused at present: the store has failed, or
// the file system is full.
func (s *Store) Writable(need Room) error {
	if err := s.Err(); err != nil {
		return err
	}
	return refusal(need, s.Room())
}

// refusal is the answer to an op when has is the least need that is met.
func refusal(need, has Room) error {
	switch {
	case need >= has:
		return nil
	case has == RoomReserve:
		return errNoData
	default:
		return errNothing
	}
}

// available is the free space of the file system, bytes.
func (s *Store) available() uint64 {
	usage, err := s.opts.FS.GetDiskUsage(s.opts.Dir)
	if err != nil {
		// Memory file systems cannot tell; a real disk that cannot tell will say
		// so at the next write.
		return math.MaxUint64
	}
	return usage.AvailBytes
}

// roomFor is the least need that so many free bytes meet. Once below a mark, an eighth more
// has to be free to be above it again: compactions move the free space all the time.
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

// updateRoom looks at the disk, once per round. The committer calls it.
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
		s.opts.Logger.Info("disk has room again, taking messages", attrs...)
		return now
	}
	attrs = append(attrs, slog.Int64("min_free_bytes", s.opts.MinFreeBytes), slog.Int64("reserve_bytes", s.opts.ReserveBytes))
	if now == RoomReserve {
		s.opts.Logger.Error("disk is full, refusing messages", attrs...)
	} else {
		s.opts.Logger.Error("disk is full, refusing all writes", attrs...)
	}
	if now > was {
		s.reclaimAt = time.Time{}
		s.reclaim()
	}
	return now
}

// reclaim gets space back that pebble would keep: it flushes, which makes tables of dropped data
// go, and removes the write-ahead logs that are done with, which are kept for the next ones
// otherwise. The committer calls it.
func (s *Store) reclaim() {
	if now := time.Now(); now.Sub(s.reclaimAt) < reclaimPause {
		return
	}
	select {
	case <-s.reclaimed:
	default:
		return // the last one is under way
	}
	s.reclaimAt = time.Now()
	s.freed = 0
	logs, err := s.logs()
	if err != nil {
		s.opts.Logger.Warn("getting space back", slog.Any("error", err))
		return
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		s.opts.Logger.Warn("getting space back", slog.Any("error", err))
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
		// The flush began with a new log: all that was in the older ones is in tables.
		if err := s.logFS.drop(s.opts.Dir, logs); err != nil {
			s.opts.Logger.Warn("removing logs that are done with", slog.Any("error", err))
		}
	})
}
