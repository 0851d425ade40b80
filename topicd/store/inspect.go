package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// errNoStore means that a directory holds no store. Open then creates one.
var errNoStore = fmt.Errorf("%w: no topic store found", fs.ErrNotExist)

// inspect opens the database read-only, checks it, calls then (unless nil) and closes it again.
//
// Opening for writing flushes the write-ahead log to a table and starts a new log and MANIFEST. If
// the log was truncated, that makes the loss permanent, so every check has to come first.
func (s *Store) inspect(then func() error) (err error) {
	if _, err := s.opts.FS.Stat(s.opts.FS.PathJoin(s.opts.Dir, incompleteFile)); err == nil && !s.opts.receiving {
		return fmt.Errorf("%s is an incomplete backup and cannot be used", s.opts.Dir)
	}
	torn, err := checkManifest(s.opts.FS, s.opts.Dir)
	if err != nil {
		return err
	}
	defer func() {
		// A torn MANIFEST is normal after a crash. If data is missing too, it is the likely cause.
		if corrupt, ok := errors.AsType[*corruptError](err); ok && torn != "" {
			err = &corruptError{File: torn, Err: fmt.Errorf("the file ends in the middle of a record, which may be the cause of: %s: %w", corrupt.File, corrupt.Err)}
		}
	}()
	acked, err := s.readAcked()
	if err != nil {
		return err
	}
	fsys := &inspectFS{FS: s.checkedFS}
	po := s.pebbleOptions()
	po.FS = fsys
	po.ReadOnly = true
	err = s.openDB(po)
	if errors.Is(err, errNoStore) && acked > 0 {
		return &corruptError{File: s.opts.Dir, Err: fmt.Errorf("batch %d was acknowledged, but the database files are missing", acked)}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.db.Close()) }()
	if err := s.check(acked, fsys.recovered); err != nil || then == nil {
		return err
	}
	return then()
}

// check runs all checks on the open database. Those that can name a file come before those that
// can only name the directory.
func (s *Store) check(acked uint64, recovered []string) error {
	version, err := s.get(formatKey())
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	if version != nil {
		if err := s.checkVersion(version); err != nil {
			return err
		}
	}
	if err := s.verifyFiles(); err != nil {
		return err
	}
	if err := s.checkGaps(recovered); err != nil {
		return err
	}
	if err := s.checkAcked(acked, recovered); err != nil {
		return err
	}
	if version == nil {
		return s.checkEmpty()
	}
	if err := s.verifyPartitions(); err != nil || s.opts.Check == nil {
		return err
	}
	return s.opts.Check(s)
}

// checkEmpty accepts a store without a version only if it is empty, as after a crash during its creation.
func (s *Store) checkEmpty() error {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	used := it.First()
	if err := it.Close(); err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	if used {
		return &corruptError{File: s.opts.Dir, Err: errors.New("the store has data but no format version")}
	}
	return nil
}

// inspectFS is the file system of a read-only database.
type inspectFS struct {
	vfs.FS
	recovered []string // paths of the write-ahead logs that pebble has recovered
}

// Lock does nothing. Pebble would create the lock file, and the store holds a dirLock already.
func (*inspectFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// Open opens a file for reading. Pebble opens only the logs that it recovers, oldest first.
func (f *inspectFS) Open(path string, opts ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasSuffix(path, ".log") {
		f.recovered = append(f.recovered, path)
	}
	return f.FS.Open(path, opts...)
}

// Unwrap is part of vfs.FS.
func (f *inspectFS) Unwrap() vfs.FS { return f.FS }
