package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Store is an open topic store. Its methods may be called concurrently, except that Close must not run
// concurrently with another method.
type Store struct {
	opts      Options
	db        *pebble.DB
	lock      *dirLock
	metrics   *metrics
	errorLog  *errorLog
	stalls    *stallWatch
	queue     *queue
	rounds    chan round
	wg        sync.WaitGroup
	room      atomic.Int32       // the Room that the committer last observed
	declared  atomic.Int32       // room, except while ops are held
	round     uint64             // number of the last batch; committer only
	states    map[stateKey]State // Batch.states, reused; committer only
	history   history
	checkedFS *checkedFS
	logFS     *logFS
	busy      busyPartitions
	acked     vfs.File // finisher only
	// ackedFailed records that a failed write to acked has been logged; finisher only.
	ackedFailed bool
	freed       int64     // bytes deleted since the last flush of deletions; committer only
	reclaimAt   time.Time // start of the last reclaim; committer only
	reclaiming  atomic.Bool
	starved     atomic.Bool  // see TakeStarved
	unflushed   atomic.Int64 // approximate bytes in the memtables

	relieved   atomic.Bool   // RelieveWith was called
	pressure   chan struct{} // holds a token when space may be short
	holdUntil  time.Time     // when held ops are rejected; zero if none are held; committer only
	progressAt time.Time     // start of the hold, or when space was last freed; committer only

	checkpointed  atomic.Bool               // a Checkpoint is open
	rewriteFailed atomic.Pointer[time.Time] // when the rewrite of a blob file last failed

	failOnce sync.Once
	failed   chan struct{}
	failErr  error // set before failed is closed

	stuckOnce sync.Once
	stuck     chan struct{} // closed when a goroutine of pebble has been blocked permanently

	closeOnce sync.Once
	closeErr  error

	ctx    context.Context //nolint:containedctx // the lifetime of background work; ends with Close or a failure
	cancel context.CancelFunc
}

// Failed returns a channel that is closed when the store can no longer make writes durable.
func (s *Store) Failed() <-chan struct{} { return s.failed }

// Err returns nil while the store works. After a failure it returns the cause, which wraps ErrFailed and, for
// corruption, a *corruptError.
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
		s.cancel()
	})
}

// abort fails the store and makes Open stop waiting for pebble.
func (s *Store) abort(err error) {
	s.fail(err)
	s.stuckOnce.Do(func() { close(s.stuck) })
}

// Close commits what is queued, waits for it and closes the database. Ops
// submitted later get ErrClosed. It is idempotent. A failed store is
// abandoned instead: pebble may be stuck inside, and the process has to stop.
func (s *Store) Close() error {
	s.closeOnce.Do(func() {
		s.cancel()
		s.queue.close()
		closed := make(chan error, 1)
		go func() {
			s.wg.Wait()
			err := s.Err()
			if err == nil { // the store can still fail while pebble waits for a flush or compaction
				err = errors.Join(s.db.Close(), s.acked.Close(), s.lock.Close())
			}
			closed <- err
		}()
		select {
		case s.closeErr = <-closed:
		case <-s.failed:
			s.closeErr = s.failErr
		}
	})
	return s.closeErr
}

// pebbleLogger forwards pebble's log messages. Pebble calls Fatalf when it cannot continue. Fatalf then fails
// the store and never returns, because pebble would go on to acknowledge lost writes.
type pebbleLogger struct {
	errorLog *errorLog
	abort    func(error)
}

func (pebbleLogger) Infof(string, ...any) {}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.errorLog.report("pebble error", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.abort(fmt.Errorf(format, args...))
	select {}
}
