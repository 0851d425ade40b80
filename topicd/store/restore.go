package store

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// restoredFile marks a copy of a store on which no server has started yet. It holds the time of the copy, or nothing.
	restoredFile = "RESTORED"
	// spaceRestores is the key of the history of restores; see FORMAT.md.
	spaceRestores = 0x05
)

// MarkRestored marks the store in o.Dir as a restored copy, as a backup is marked. It fails with ErrLocked while the
// store is open, and otherwise with the errors of Open, or with fs.ErrNotExist if the directory holds no store.
func MarkRestored(o Options) error {
	s, err := newStore(o)
	if err != nil {
		return err
	}
	if s.lock, err = lockDir(s.opts.FS, o.Dir, syscall.LOCK_EX); err != nil {
		return err
	}

	err = s.guard(func() error { return s.inspect(nil) })
	if err == nil {
		err = ensureMark(s.opts.FS, o.Dir)
	}
	return errors.Join(err, s.lock.Close())
}

// ensureMark durably marks a directory as restored. An existing mark keeps its time.
func ensureMark(fsys vfs.FS, dir string) error {
	path := fsys.PathJoin(dir, restoredFile)
	_, err := fsys.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = writeFile(fsys, path, strings.NewReader(""))
	}
	if err != nil {
		return err
	}
	return syncDir(fsys, dir)
}

// writeMark marks a directory as a copy that was made at the given time.
func writeMark(fsys vfs.FS, dir string, saved time.Time) error {
	return writeFile(fsys, fsys.PathJoin(dir, restoredFile), strings.NewReader(saved.UTC().Format(time.RFC3339Nano)+"\n"))
}

// RestoreMark reports whether the store is a restored copy, and when that copy was made. The time is zero if it is unknown.
func (s *Store) RestoreMark() (saved time.Time, marked bool, err error) {
	fsys := s.opts.FS
	path := fsys.PathJoin(s.opts.Dir, restoredFile)
	info, err := fsys.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, false, nil
	}
	if err != nil {
		return time.Time{}, false, err
	}
	if info.Size() == 0 { // Another user may have made the mark, so it need not be readable.
		return time.Time{}, true, nil
	}

	text, err := readFile(fsys, path)
	if err != nil {
		return time.Time{}, false, err
	}
	saved, _ = time.Parse(time.RFC3339Nano, strings.TrimSpace(string(text))) // A damaged time is an unknown time.
	return saved, true, nil
}

// RemoveRestoreMark durably removes the mark. Call it once the batch with PutRestores is durable.
func (s *Store) RemoveRestoreMark() error {
	fsys := s.opts.FS
	if err := fsys.Remove(fsys.PathJoin(s.opts.Dir, restoredFile)); err != nil {
		return err
	}
	return syncDir(fsys, s.opts.Dir)
}

// PutRestores stores the history of restores in the batch that is being built. The value is opaque to the store.
//
// It also forgets the earlier runs. Contains is then false even for the positions within the copy, so that no client
// continues with the former history. Call it before the first call of Position or Contains.
func (s *Store) PutRestores(b *Batch, value []byte) {
	b.set([]byte{spaceRestores}, append([]byte{FormatVersion}, value...))

	current := s.history.starts[len(s.history.starts)-1]
	b.keep(b.b.DeleteRange([]byte{spaceRun}, runKey(current), nil))
	s.history.starts = []Position{{}, current}
}

// Restores returns the value of PutRestores, or nil.
func (s *Store) Restores() ([]byte, error) {
	value, err := s.get([]byte{spaceRestores})
	if err != nil || value == nil {
		return nil, err
	}
	if len(value) == 0 || value[0] != FormatVersion {
		return nil, fmt.Errorf("%w: the history of restores", ErrVersion)
	}
	return value[1:], nil
}
