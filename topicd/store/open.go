package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Open opens or creates the store in o.Dir.
//
// It fails with ErrLocked when the directory is in use, with a *corruptError that names the file
// when the store is corrupt, and with ErrVersion when a newer program wrote it. An existing store is
// checked read-only first, so none of these errors changes the directory.
func Open(o Options) (*Store, error) {
	s, err := newStore(o)
	if err != nil {
		return nil, err
	}
	if err := createDir(s.opts.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("creating data directory %s: %w", o.Dir, err)
	}
	if size := s.Usage().Size; o.MemTableBytes == 0 && size > 0 { // logs and flushes must fit a small disk
		s.opts.MemTableBytes = min(s.opts.MemTableBytes, max(size/32, maxRoundBytes))
	}
	if s.lock, err = lockDir(s.opts.FS, o.Dir, syscall.LOCK_EX); err != nil {
		return nil, err
	}
	err = s.guard(func() error {
		if err := s.inspect(nil); err != nil && !errors.Is(err, errNoStore) {
			return err
		}
		return s.openForWriting()
	})
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	s.wg.Go(s.commitLoop)
	s.wg.Go(s.finishLoop)
	return s, nil
}

// newStore returns a store that has not touched the disk yet.
func newStore(o Options) (*Store, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Store{
		opts: o, metrics: newMetrics(o.Registerer), errorLog: &errorLog{log: o.Logger},
		stalls: &stallWatch{log: o.Logger.With(slog.String("dir", o.Dir))},
		queue:  newQueue(o.QueueOps, o.QueueBytes),
		rounds: make(chan round, maxRoundsInFlight),
		states: make(map[stateKey]State),
		failed: make(chan struct{}), stuck: make(chan struct{}), pressure: make(chan struct{}, 1),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.checkedFS = &checkedFS{FS: o.FS, fail: s.fail}
	s.logFS = &logFS{FS: s.checkedFS, log: o.Logger, closing: s.ctx.Done(), fail: s.abort, room: s.Room}
	s.logFS.shouldPace = func() bool { return shouldPace(runtime.GOMAXPROCS(0), s.db.Metrics()) }
	return s, nil
}

// guard runs open and returns its error. After a fatal error in pebble, open never returns (see
// pebbleLogger), and guard returns that error instead.
func (s *Store) guard(open func() error) error {
	done := make(chan error, 1)
	go func() { done <- open() }()
	select {
	case err := <-done:
		return err
	case <-s.stuck:
		return fmt.Errorf("opening topic store in %s: %w", s.opts.Dir, s.Err())
	}
}

// openForWriting opens a store that has passed inspection, or creates one.
func (s *Store) openForWriting() error {
	if err := makePrivate(s.opts.FS, s.opts.Dir); err != nil { // Some shared file systems have fixed modes.
		s.opts.Logger.Warn("other users may be able to read the data directory; change its mode or its mount options",
			slog.String("dir", s.opts.Dir), slog.Any("error", err))
	}
	if err := s.lock.lockForWriting(); err != nil {
		return err
	}
	if err := s.opts.FS.RemoveAll(s.opts.FS.PathJoin(s.opts.Dir, checkpointDir)); err != nil { // left by a crash
		return err
	}
	po := s.pebbleOptions()
	po.FS = s.logFS
	po.Lock = s.lock.file
	if err := s.openDB(po); err != nil {
		return err
	}
	err := s.initialise()
	if err == nil {
		err = s.loadHistory()
	}
	if err == nil {
		err = s.openAcked()
	}
	if err != nil {
		return errors.Join(err, s.db.Close())
	}
	s.logFS.running.Store(true)
	return nil
}

// blockBytes is the block size of tables and blob files. A larger message gets a block of its own.
const blockBytes = 64 << 10

func (s *Store) pebbleOptions() *pebble.Options {
	logger := pebbleLogger{errorLog: s.errorLog, abort: s.abort}
	po := &pebble.Options{
		CacheSize:    s.opts.CacheBytes,
		DisableWAL:   s.inMemory(),
		Logger:       logger,
		MemTableSize: uint64(s.opts.MemTableBytes),
		// One memtable is active and three may wait for their flush. A burst then does not stall on the first
		// slow flush, and memory stays bounded.
		MemTableStopWritesThreshold: 4,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       32,
		LBaseMaxBytes:               256 << 20,
		CompactionConcurrencyRange:  s.compactions,
		MaxOpenFiles:                s.opts.OpenFiles,
		// A start recovers the whole MANIFEST, in nine times its size of memory. Pebble lets it exceed this size as long as
		// it mostly describes live files.
		MaxManifestFileSize: 1 << 20,
		// The version is pinned, so that a newer pebble does not upgrade the format of an existing directory.
		FormatMajorVersion: pebble.FormatValueSeparation,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) {
				s.errorLog.report("pebble background error", err.Error())
			},
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				s.fail(&corruptError{File: info.Path, Err: info.Details})
			},
			FlushEnd:             s.endFlush,
			BlobFileRewriteBegin: s.beginRewrite,
			BlobFileRewriteEnd:   s.endRewrite,
		},
	}
	// Writing a table costs one system call per block and two syncs. Deeper levels inherit the settings of level
	// 0.
	po.Levels[0].BlockSize = blockBytes
	po.TargetFileSizes[0] = 8 << 20
	// A target includes the values in blob files, and a file can have twice its target. The default reserve has
	// room for the largest blob file.
	for level := 1; level < len(po.TargetFileSizes); level++ {
		po.TargetFileSizes[level] = 32 << 20
	}
	po.Experimental.ValueSeparationPolicy = s.valueSeparation
	po.Experimental.SpanPolicyFunc = s.busy.span
	// Tables are not compressed: producers often compress bodies already, and the CPU time is better spent on
	// requests.
	po.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	// Only tests have a bare MemFS. The default scheduler polls every 100 ms, which makes hours of virtual time expensive.
	if _, inTest := vfs.Root(s.opts.FS).(*vfs.MemFS); inTest {
		po.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	}
	return po
}

// compactions returns the range of concurrent compactions. Pebble exceeds lower only when it falls behind, for
// example after minutes of full load on many partitions. Each compaction needs disk space for its output.
func (s *Store) compactions() (lower, upper int) {
	if Room(s.room.Load()) != RoomData {
		return 1, 1
	}
	return 1, 3
}

func (s *Store) openDB(po *pebble.Options) error {
	db, err := pebble.Open(s.opts.Dir, po)
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	s.db = db
	return nil
}

// openError classifies an error of pebble. If it means corruption, the result names the file.
func openError(fsys vfs.FS, dir string, err error) error {
	switch {
	case errors.Is(err, pebble.ErrDBDoesNotExist):
		return fmt.Errorf("%s: %w", dir, errNoStore)
	case environmental(err):
		return fmt.Errorf("opening topic store in %s: %w", dir, err)
	case strings.Contains(err.Error(), "unknown format major version"): // pebble has no sentinel for it
		return fmt.Errorf("%w: %w", ErrVersion, err)
	default:
		return &corruptError{File: corruptFile(fsys, dir, err), Err: err}
	}
}

// environmental reports whether an error is about the disk or the process rather than the data. That holds for every
// failed system call, unless it has found that a file is missing or is not a file.
func environmental(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && !slices.Contains([]syscall.Errno{syscall.ENOENT, syscall.EISDIR, syscall.ENOTDIR}, errno)
}

// initialise writes the format version to a new store.
func (s *Store) initialise() error {
	version, err := s.get(formatKey())
	if err == nil && version == nil {
		err = s.db.Set(formatKey(), []byte{formatVersion}, &pebble.WriteOptions{Sync: !s.inMemory()})
	}
	if err != nil {
		return fmt.Errorf("writing the format version: %w", err)
	}
	return nil
}
