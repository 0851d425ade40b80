package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockFile is the name of the file that pebble locks.
const lockFile = "LOCK"

// dirLock keeps other processes out of the data directory.
//
// Pebble locks the file LOCK. That is not enough: if the file is removed, the next process creates
// and locks another one. Pebble also creates or truncates the file to lock it, which must not happen
// before the store has passed inspection. So the directory itself is locked too, and LOCK is at
// first only locked for reading.
type dirLock struct {
	fsys vfs.FS
	path string

	dir    *os.File     // nil if fsys is not the disk, or cannot lock directories
	reader *os.File     // LOCK with a read lock; nil if fsys is not the disk, or the file is missing
	file   *pebble.Lock // nil before lockForWriting
}

// lockDir locks the data directory without changing it, or fails with ErrLocked. The mode is
// syscall.LOCK_EX for a server and syscall.LOCK_SH for a reader.
func lockDir(fsys vfs.FS, dir string, mode int) (*dirLock, error) {
	l := &dirLock{fsys: fsys, path: dir}
	if fsys != vfs.Default {
		// A vfs.FS has no read locks. Without the file, no server has the store open.
		if _, err := fsys.Stat(fsys.PathJoin(dir, lockFile)); err == nil {
			if err := l.lockForWriting(); errors.Is(err, ErrLocked) {
				return nil, err
			}
		}
		return l, nil
	}
	var err error
	if l.dir, err = lockInode(dir, mode); err != nil {
		return nil, err
	}
	if err := l.lockForReading(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// lockInode locks a directory until the file is closed. It returns nil if the file system cannot.
func lockInode(dir string, mode int) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("opening data directory %s: %w", dir, err)
	}
	switch err := syscall.Flock(int(f.Fd()), mode|syscall.LOCK_NB); {
	case err == nil:
		return f, nil
	case errors.Is(err, syscall.EWOULDBLOCK):
		return nil, errors.Join(fmt.Errorf("%w: %s", ErrLocked, dir), f.Close())
	default: // NFS, for example
		return nil, f.Close()
	}
}

// lockForReading takes a read lock on LOCK if the file exists. The file stays open until Close,
// because closing any descriptor of it would also drop pebble's lock.
func (l *dirLock) lockForReading() error {
	f, err := os.Open(l.fsys.PathJoin(l.path, lockFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		l.reader = f
		err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_RDLCK})
	}
	return l.explain(err)
}

// lockForWriting takes pebble's lock, and creates LOCK if it is missing.
func (l *dirLock) lockForWriting() (err error) {
	if l.file == nil {
		l.file, err = pebble.LockDirectory(l.path, l.fsys)
	}
	return l.explain(err)
}

// explain converts the error for a lock that is already held into ErrLocked.
func (l *dirLock) explain(err error) error {
	var opening *fs.PathError // EACCES from opening the file is about permissions
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EAGAIN), errors.Is(err, syscall.EACCES) && !errors.As(err, &opening), strings.Contains(err.Error(), "lock held"):
		return fmt.Errorf("%w: %s", ErrLocked, l.path)
	default:
		return fmt.Errorf("locking data directory %s: %w", l.path, err)
	}
}

// Close drops the locks.
func (l *dirLock) Close() error {
	var errs []error
	if l.file != nil {
		errs = append(errs, l.file.Close())
	}
	for _, f := range []*os.File{l.reader, l.dir} {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}
