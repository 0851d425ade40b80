package store

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Open opens or creates the store in o.Dir.
//
// It fails with ErrLocked when the directory is in use, with a *DamagedError
// that names the file when the store cannot be trusted, with ErrVersion when a
// newer program wrote it.
func Open(o Options) (*Store, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Store{
		opts: o, metrics: newMetrics(o.Registerer), troubles: &troubles{log: o.Logger},
		queue:  newQueue(o.QueueOps, o.QueueBytes),
		rounds: make(chan round, maxRoundsInFlight),
		failed: make(chan struct{}), stuck: make(chan struct{}), closing: make(chan struct{}), reclaimed: make(chan struct{}),
	}
	if err := o.FS.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating data directory %s: %w", o.Dir, err)
	}
	if err := s.lockDir(); err != nil {
		return nil, err
	}
	acked, err := s.readAcked()
	logs, lerr := s.logs()
	if err := errors.Join(err, lerr); err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	s.logFS = &logFS{FS: o.FS, log: o.Logger, closing: s.closing, fail: s.giveUp}
	s.logFS.paces = func() bool { return paces(runtime.GOMAXPROCS(0), s.db.Metrics()) }
	close(s.reclaimed) // nothing is under way
	opened := make(chan error, 1)
	go func() { opened <- s.openAll(acked, logs) }()
	select {
	case err = <-opened:
	case <-s.stuck: // and will never return
		err = fmt.Errorf("opening topic store in %s: %w", o.Dir, s.Err())
	}
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	s.wg.Go(s.commitLoop)
	s.wg.Go(s.finishLoop)
	return s, nil
}

// openAll opens the database and what is beside it, and refuses what cannot be trusted.
func (s *Store) openAll(acked uint64, logs []string) error {
	if err := s.openDB(); err != nil {
		return err
	}
	err := s.checkAll(acked, logs)
	if err == nil {
		return nil
	}
	cerr := s.db.Close()
	s.cache.Unref()
	if cerr != nil {
		s.opts.Logger.Warn("closing a damaged store", slog.Any("error", cerr))
	}
	return err
}

// blockBytes is the size of a table's blocks; a larger message has one of its own.
const blockBytes = 64 << 10

func (s *Store) pebbleOptions() *pebble.Options {
	logger := pebbleLogger{troubles: s.troubles, giveUp: s.giveUp}
	po := &pebble.Options{
		FS:           s.logFS,
		Lock:         s.lock.file,
		Cache:        s.cache,
		Logger:       logger,
		MemTableSize: uint64(s.opts.MemTableBytes),
		// One active and three waiting for their flush: a burst does not stall
		// on the first slow flush, and memory stays bounded.
		MemTableStopWritesThreshold: 4,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       32,
		LBaseMaxBytes:               256 << 20,
		CompactionConcurrencyRange:  s.compactions,
		MaxOpenFiles:                s.opts.OpenFiles,
		// The version is pinned: a newer pebble must not lift the format of an
		// existing directory by itself.
		FormatMajorVersion: pebble.FormatValueSeparation,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) {
				s.troubles.report("pebble background error", err.Error())
			},
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				s.fail(&DamagedError{File: info.Path, Err: info.Details})
			},
		},
	}
	// Each block of a table is a system call when it is written, and each table two syncs.
	// Deeper levels follow the first.
	po.Levels[0].BlockSize, po.TargetFileSizes[0] = blockBytes, 8<<20
	po.Experimental.SpanPolicyFunc = s.busy.span
	// Bodies are often compressed by their producers, and two cores are better
	// spent on requests: tables are not compressed on the way down.
	po.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	return po
}

// compactions is how many may run at a time. Pebble goes beyond lower only when it falls behind,
// as under minutes of full load on many partitions. Each needs room for its output.
func (s *Store) compactions() (lower, upper int) {
	if Room(s.room.Load()) != RoomData {
		return 1, 1
	}
	return 1, 3
}

func (s *Store) openDB() error {
	if err := checkManifest(s.opts.FS, s.opts.Dir); err != nil {
		return err
	}
	s.cache = pebble.NewCache(s.opts.CacheBytes)
	db, err := pebble.Open(s.opts.Dir, s.pebbleOptions())
	if err != nil {
		s.cache.Unref()
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	s.db = db
	return nil
}

// openError turns an error of pebble.Open into one that names the file.
func openError(fsys vfs.FS, dir string, err error) error {
	// These say something of the disk or the process, and nothing of the data.
	if slices.ContainsFunc([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EACCES, syscall.EROFS, syscall.EMFILE, syscall.ENFILE, syscall.EIO},
		func(of error) bool { return errors.Is(err, of) }) {
		return fmt.Errorf("opening topic store in %s: %w", dir, err)
	}
	return &DamagedError{File: blame(fsys, dir, err), Err: err}
}

// checkAll refuses a store that cannot be trusted, and opens what is beside it.
func (s *Store) checkAll(acked uint64, logs []string) error {
	if err := s.checkAcked(acked, logs); err != nil {
		return err
	}
	if err := s.check(); err != nil {
		return err
	}
	if err := s.logFS.release(); err != nil {
		return err
	}
	return s.openAcked()
}

// check reads the version and verifies tables and partitions.
func (s *Store) check() error {
	version, err := s.get(formatKey())
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	if version == nil {
		return s.initialise()
	}
	if len(version) != 1 || version[0] != FormatVersion {
		return fmt.Errorf("%w: %s has version %v, this program knows %d", ErrVersion, s.opts.Dir, version, FormatVersion)
	}
	if err := s.verifyTables(); err != nil {
		return err
	}
	return s.verifyPartitions()
}

func (s *Store) initialise() error {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return fmt.Errorf("looking into a new store: %w", err)
	}
	used := it.First()
	if err := it.Close(); err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	if used {
		return &DamagedError{File: s.opts.Dir, Err: errors.New("the store has data but no format version")}
	}
	if err := s.db.Set(formatKey(), []byte{FormatVersion}, pebble.Sync); err != nil {
		return fmt.Errorf("writing the format version: %w", err)
	}
	return nil
}
