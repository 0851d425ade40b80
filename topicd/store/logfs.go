package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// logFS is the file system that pebble writes to. Pebble keeps obsolete write-ahead logs to reuse
// them, which saves time; on a full disk, logFS removes them.
//
// It also retries where pebble would panic: when the next log cannot be created for lack of file descriptors or
// disk space. files.go has the writers of logs and tables, and blob_writer.go that of blob files.
type logFS struct {
	vfs.FS
	log        *slog.Logger
	closing    <-chan struct{} // ends the retries
	fail       func(error)     // reports a permanent error
	shouldPace func() bool     // whether the next table is written with pauses; called only when running
	room       func() Room     // the most demanding class that the free space allows
	running    atomic.Bool     // set when the database is open

	mu      sync.Mutex
	dropped map[string]struct{} // removed logs that pebble still tracks
}

// Remove removes a file, unless drop has removed it already.
func (l *logFS) Remove(path string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.dropped[path]; ok {
		delete(l.dropped, path)
		return nil
	}
	return l.FS.Remove(path)
}

// ReuseForWrite recycles an obsolete log.
func (l *logFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.dropped[oldname]; ok {
		delete(l.dropped, oldname)
		return l.nextLog(newname, func() (vfs.File, error) { return l.FS.Create(newname, category) })
	}
	return l.nextLog(newname, func() (vfs.File, error) {
		f, err := l.FS.ReuseForWrite(oldname, newname, category)
		if errors.Is(err, fs.ErrNotExist) { // renamed by an earlier attempt
			f, err = l.FS.Create(newname, category)
		}
		return f, err
	})
}

// Create creates a file.
func (l *logFS) Create(path string, category vfs.DiskWriteCategory) (f vfs.File, err error) {
	running := l.running.Load()
	switch {
	case l.PathBase(l.PathDir(path)) == checkpointDir && running: // its errors must not block or fail the store
		return l.FS.Create(path, category)
	case running && strings.HasSuffix(path, ".log"):
		return l.nextLog(path, func() (vfs.File, error) { return l.FS.Create(path, category) })
	case strings.HasPrefix(l.PathBase(path), "marker.manifest."):
		return l.createManifestMarker(path, category)
	case strings.HasSuffix(path, ".sst"):
		f, err = l.FS.Create(path, category)
	case strings.HasSuffix(path, blobSuffix):
		f, err = l.createBlob(path, category)
	default:
		return l.FS.Create(path, category)
	}
	if err != nil {
		return nil, err
	}
	return newTableFile(f, running && l.shouldPace()), nil
}

// createManifestMarker creates the file that names the current MANIFEST. Pebble syncs the directory only afterwards, so a
// crash could keep the marker and lose the MANIFEST.
func (l *logFS) createManifestMarker(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := syncDir(l, l.PathDir(path)); err != nil {
		return nil, err
	}
	return l.FS.Create(path, category)
}

// Open opens a file for reading. While the database is open, pebble reads logs only to copy them into a
// checkpoint. Those copies would take space on a disk that may be full, and Store.Checkpoint does not need them,
// so logs appear empty.
func (l *logFS) Open(path string, opts ...vfs.OpenOption) (vfs.File, error) {
	if l.running.Load() && strings.HasSuffix(path, ".log") {
		return vfs.NewMemFile(nil), nil
	}
	return l.FS.Open(path, opts...)
}

// OpenDir opens a directory to sync it.
func (l *logFS) OpenDir(path string) (vfs.File, error) {
	f, err := l.FS.OpenDir(path)
	if err != nil {
		return nil, err
	}
	return &syncedDir{File: f, path: path, fs: l}, nil
}

// syncedDir is a directory whose failed sync fails the store. Pebble would panic with its locks in an
// inconsistent state, so the error is never returned to it, as in pebbleLogger.Fatalf.
type syncedDir struct {
	vfs.File
	path string
	fs   *logFS
}

// Sync makes the names in the directory durable.
func (d *syncedDir) Sync() error {
	if err := d.File.Sync(); err != nil {
		d.fs.fail(fmt.Errorf("syncing the directory %s: %w", d.path, err))
		select {}
	}
	return nil
}

// nextLog creates the next log, without which nothing can be written. It never returns an error, because pebble
// would panic.
func (l *logFS) nextLog(path string, create func() (vfs.File, error)) (f vfs.File, _ error) {
	l.retry("cannot create WAL file", path, func() (err error) {
		f, err = create()
		return err
	})
	return newLogFile(f), nil
}

// retry calls try until it succeeds, and logs the first error with the constant message. A permanent error fails
// the store, and so does Close during the retries.
func (l *logFS) retry(message, path string, try func() error) {
	closing := l.closing
	for first := true; ; first = false {
		err := try()
		if err == nil {
			return
		}
		if first {
			l.log.Error(message+"; writes are blocked", slog.String("file", path), slog.Any("error", err)) //nolint:sloglint // callers pass constants
		}
		err = fmt.Errorf("%s: %w", message, err)
		if !transient(err) {
			l.fail(err)
		}
		select {
		case <-time.After(retryDelay):
		case <-closing:
			l.fail(err)
			closing = nil
		}
	}
}

// retryDelay is the time between two attempts to write a file.
const retryDelay = 100 * time.Millisecond

// transient reports whether an error is a lack of file descriptors or disk space.
func transient(err error) bool {
	return slices.ContainsFunc([]error{syscall.EMFILE, syscall.ENFILE, syscall.ENOSPC, syscall.EDQUOT},
		func(of error) bool { return errors.Is(err, of) })
}

// Unwrap is part of vfs.FS.
func (l *logFS) Unwrap() vfs.FS { return l.FS }

// drop removes logs whose contents are in tables. Log numbers are never reused, so a log that was recycled under
// a new name in the meantime is not affected.
func (l *logFS) drop(dir string, logs []string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range logs {
		path := l.PathJoin(dir, name)
		err := l.FS.Remove(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if l.dropped == nil {
			l.dropped = make(map[string]struct{})
		}
		l.dropped[path] = struct{}{}
	}
	return nil
}
