package store

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Store is an open topic store. All methods may be called concurrently,
// except Close with any other.
type Store struct {
	opts     Options
	db       *pebble.DB
	lock     *dirLock
	metrics  *metrics
	troubles *troubles
	queue    *queue
	rounds   chan round
	wg       sync.WaitGroup
	room     atomic.Int32 // Room that the committer saw last
	round    uint64       // number of the last batch; the committer's
	logFS    *logFS
	busy     busyPartitions
	acked    vfs.File // the finisher's
	// ackedFailed: acked cannot be written, which was logged; the finisher's.
	ackedFailed bool
	freed       int64         // bytes deleted since the last flush for that; the committer's
	deleted     []keyRange    // to be repeated; the committer's
	repeating   bool          // repeatDeletions is under way; the committer's
	reclaimAt   time.Time     // of the last reclaim; the committer's
	reclaimed   chan struct{} // closed when that is done; the committer's

	failOnce sync.Once
	failed   chan struct{}
	failErr  error // set before failed is closed

	stuckOnce sync.Once
	stuck     chan struct{} // closed when a goroutine of pebble has been stopped for good

	closeOnce sync.Once
	closeErr  error
	closing   chan struct{} // closed when Close begins
}

// Failed is closed when the store can make nothing durable any more.
func (s *Store) Failed() <-chan struct{} { return s.failed }

// Err returns nil while the store works, else why it failed (ErrFailed or a
// *DamagedError inside).
func (s *Store) Err() error {
	select {
	case <-s.failed:
		return s.failErr
	default:
		return nil
	}
}

func (s *Store) fail(err error) {
	s.failOnce.Do(func() {
		s.failErr = fmt.Errorf("%w: %w", ErrFailed, err)
		s.opts.Logger.Error("topic store failed", slog.String("dir", s.opts.Dir), slog.Any("error", err))
		close(s.failed)
	})
}

// giveUp fails the store and tells Open not to wait for pebble.
func (s *Store) giveUp(err error) {
	s.fail(err)
	s.stuckOnce.Do(func() { close(s.stuck) })
}

// Close commits what is queued, waits for it and closes the database. Ops
// submitted later get ErrClosed. It is idempotent. A failed store is
// abandoned instead: pebble may be stuck inside, and the process has to stop.
func (s *Store) Close() error {
	s.closeOnce.Do(func() {
		close(s.closing)
		s.queue.close()
		stopped := make(chan struct{})
		go func() { s.wg.Wait(); close(stopped) }()
		select {
		case <-stopped:
		case <-s.failed:
			s.closeErr = s.failErr
			return
		}
		if err := s.Err(); err != nil {
			s.closeErr = err
			return
		}
		s.closeErr = errors.Join(s.db.Close(), s.acked.Close(), s.lock.Close())
	})
	return s.closeErr
}

// pebbleLogger passes pebble's messages on. Fatalf is pebble's way to say
// that it cannot go on: the store is marked as failed and the goroutine never
// returns into pebble, as returning would let it acknowledge what is lost.
type pebbleLogger struct {
	troubles *troubles
	giveUp   func(error)
}

func (pebbleLogger) Infof(string, ...any) {}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.troubles.report("pebble reports an error", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.giveUp(fmt.Errorf(format, args...))
	select {}
}
