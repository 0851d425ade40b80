package store

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// compactionWrites is the category of the files that compactions of tables create.
const compactionWrites vfs.DiskWriteCategory = "pebble-compaction"

// createBlob creates a blob file. A compaction must not use up the reserve, because a blobWriter would then wait
// for space that the compaction itself occupies. It fails here instead, and pebble removes its output.
func (l *logFS) createBlob(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == compactionWrites && l.room() == RoomNone {
		<-time.After(retryDelay) // pebble retries at once
		return nil, fmt.Errorf("creating %s: %w", path, syscall.ENOSPC)
	}
	f, err := l.FS.Create(path, category)
	if err != nil {
		return nil, err
	}
	return &blobWriter{File: f, fs: l, path: path}, nil
}

// blobWriter is a blob file that never returns an error. Pebble would leave the partial file behind at each of its
// immediate retries, and panics if the last write or the sync fails. A write waits for disk space instead, and any
// other error fails the store.
type blobWriter struct {
	vfs.File
	fs   *logFS
	path string
}

func (w *blobWriter) Write(p []byte) (int, error) {
	rest := p
	write := func() error {
		n, err := w.File.Write(rest)
		rest = rest[n:]
		return err
	}
	if w.fs.running.Load() {
		w.fs.retry("cannot write blob file", w.path, write)
	} else {
		w.check(write()) // Open does not wait
	}
	return len(p), nil
}

func (w *blobWriter) Sync() error     { w.check(w.File.Sync()); return nil }
func (w *blobWriter) SyncData() error { w.check(w.File.SyncData()); return nil }
func (w *blobWriter) Close() error    { w.check(w.File.Close()); return nil }

func (w *blobWriter) SyncTo(length int64) (fullSync bool, err error) {
	fullSync, err = w.File.SyncTo(length)
	w.check(err)
	return fullSync, nil
}

// check never returns if there is an error, as in pebbleLogger.Fatalf. Nothing refers to the file yet.
func (w *blobWriter) check(err error) {
	if err != nil {
		w.fs.fail(fmt.Errorf("writing the blob file %s: %w", w.path, errors.Join(err, w.fs.FS.Remove(w.path))))
		select {}
	}
}
