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
// It also waits where pebble would panic: for the file of the next log, when the process has
// no descriptor left or the disk no space. How logs and tables are written is in files.go.
type logFS struct {
	vfs.FS
	log     *slog.Logger
	closing <-chan struct{} // ends the wait
	fail    func(error)     // takes an error that no wait ends
	paces   func() bool     // whether the next table is written with pauses; called only when running
	running atomic.Bool     // set when the database is open

	mu      sync.Mutex
	dropped map[string]struct{} // paths that pebble believes to be there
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

// ReuseForWrite makes a log out of one that pebble has done with.
func (l *logFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.dropped[oldname]; ok {
		delete(l.dropped, oldname)
		return l.nextLog(newname, func() (vfs.File, error) { return l.FS.Create(newname, category) })
	}
	return l.nextLog(newname, func() (vfs.File, error) {
		f, err := l.FS.ReuseForWrite(oldname, newname, category)
		if errors.Is(err, fs.ErrNotExist) { // renamed by an earlier try
			f, err = l.FS.Create(newname, category)
		}
		return f, err
	})
}

// Create makes a file.
func (l *logFS) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	running := l.running.Load()
	if !running || !strings.HasSuffix(path, ".log") {
		f, err := l.FS.Create(path, category)
		if err == nil && strings.HasSuffix(path, ".sst") {
			f = newTableFile(f, running && l.paces())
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

// syncedDir is a directory whose failed sync fails the store. Pebble would panic with its locks
// in disorder, so the error is not returned to it, as in pebbleLogger.Fatalf.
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

// nextLog makes the next log, without which nothing is written. It tries until there is
// a descriptor and room, and does not return before: pebble panics on an error. One that
// does not pass fails the store, and so does Close.
func (l *logFS) nextLog(path string, create func() (vfs.File, error)) (vfs.File, error) {
	closing := l.closing
	for try := 0; ; try++ {
		f, err := create()
		if err == nil {
			return newLogFile(f), nil
		}
		if try == 0 {
			l.log.Error("no log can be made, writes wait", slog.String("file", path), slog.Any("error", err))
		}
		if !passing(err) {
			l.fail(fmt.Errorf("making a log: %w", err))
		}
		select {
		case <-time.After(createPause):
		case <-closing:
			l.fail(fmt.Errorf("making a log: %w", err))
			closing = nil
		}
	}
}

// createPause is the time between two tries to make a log.
const createPause = 100 * time.Millisecond

// passing reports whether an error says something of the moment alone: no descriptor is left,
// or no room.
func passing(err error) bool {
	return slices.ContainsFunc([]error{syscall.EMFILE, syscall.ENFILE, syscall.ENOSPC, syscall.EDQUOT},
		func(of error) bool { return errors.Is(err, of) })
}

// Unwrap is part of vfs.FS.
func (l *logFS) Unwrap() vfs.FS { return l.FS }

// drop removes logs whose content is in tables. A number is used for one log only, so
// one that was renamed meanwhile is safe.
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
