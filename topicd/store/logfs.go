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
// disk space. files.go has the writers of logs and tables.
type logFS struct {
	vfs.FS
	log        *slog.Logger
	closing    <-chan struct{} // ends the retries
	fail       func(error)     // reports a permanent error
	shouldPace func() bool     // whether the next table is written with pauses; called only when running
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
func (l *logFS) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	running := l.running.Load()
	if !running || !strings.HasSuffix(path, ".log") {
		f, err := l.FS.Create(path, category)
		if err == nil && strings.HasSuffix(path, ".sst") {
			f = newTableFile(f, running && l.shouldPace())
		}
		return f, err
	}
	return l.nextLog(path, func() (vfs.File, error) { return l.FS.Create(path, category) })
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

// nextLog creates the next log, without which nothing can be written. It retries until it succeeds and never
// returns an error, because pebble would panic. A permanent error fails the store, and so does Close during the
// retries.
func (l *logFS) nextLog(path string, create func() (vfs.File, error)) (vfs.File, error) {
	closing := l.closing
	for try := 0; ; try++ {
		f, err := create()
		if err == nil {
			return newLogFile(f), nil
		}
		if try == 0 {
			l.log.Error("cannot create WAL file; writes are blocked", slog.String("file", path), slog.Any("error", err))
		}
		if !transient(err) {
			l.fail(fmt.Errorf("creating a WAL file: %w", err))
		}
		select {
		case <-time.After(createRetryDelay):
		case <-closing:
			l.fail(fmt.Errorf("creating a WAL file: %w", err))
			closing = nil
		}
	}
}

// createRetryDelay is the time between two attempts to create a log.
const createRetryDelay = 100 * time.Millisecond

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
