package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// restoredFile marks a copy of a store on which no server has started yet. It holds a restoreMark.
	restoredFile = "RESTORED"
	// spaceRestores is the key of the history of restores; see FORMAT.md.
	spaceRestores = 0x05
)

// MarkRestored marks the store in o.Dir as a restored copy, as a backup is marked. saved is when the copy was made,
// or zero to keep the time of an existing mark. It fails with ErrLocked while the store is open, and otherwise with the
// errors of Open, or with fs.ErrNotExist if the directory holds no store.
func MarkRestored(o Options, saved time.Time) error {
	s, err := newStore(o)
	if err != nil {
		return err
	}
	if s.lock, err = lockDir(s.opts.FS, o.Dir, syscall.LOCK_EX); err != nil {
		return err
	}

	mark := func() error { return s.markSavedAt(saved) }
	err = s.guard(func() error { return s.inspect(mark) })
	return errors.Join(err, s.lock.Close())
}

// restoreMark is the content of restoredFile.
type restoreMark struct {
	Saved time.Time `json:"saved,omitzero"` // when the copy was made; zero if that is unknown
	Batch uint64    `json:"batch"`          // The copy has no batch after this one.
}

// markInspected durably marks the store, which must have passed inspection. An existing mark keeps its time.
func (s *Store) markInspected() error { return s.markSavedAt(time.Time{}) }

// markSavedAt is markInspected, but replaces the time unless saved is zero.
func (s *Store) markSavedAt(saved time.Time) error {
	fsys := s.opts.FS
	mark, err := readRestoreMark(fsys, s.opts.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	mark.Batch = s.round
	if !saved.IsZero() {
		mark.Saved = saved
	}
	return errors.Join(writeRestoreMark(fsys, s.opts.Dir, mark), syncDir(fsys, s.opts.Dir))
}

func writeRestoreMark(fsys vfs.FS, dir string, mark restoreMark) error {
	text, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	return writeFile(fsys, fsys.PathJoin(dir, restoredFile), bytes.NewReader(text))
}

// readRestoreMark fails with fs.ErrNotExist if there is no mark. A mark that is damaged, or private to the user who made it,
// has no time and applies to any batch.
func readRestoreMark(fsys vfs.FS, dir string) (restoreMark, error) {
	text, err := readFile(fsys, fsys.PathJoin(dir, restoredFile))
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return restoreMark{}, err
	}

	var mark restoreMark
	if json.Unmarshal(text, &mark) != nil {
		mark = restoreMark{Batch: math.MaxUint64}
	}
	return mark, nil
}

// RestoreMark reports whether the store is a restored copy, and when that copy was made. The time is zero if it is unknown.
// Call it before the first write.
//
// It removes a mark that the store has advanced beyond. Either the restore is recorded already, or a release that
// ignores the mark has run on the copy.
func (s *Store) RestoreMark() (saved time.Time, marked bool, err error) {
	mark, err := readRestoreMark(s.opts.FS, s.opts.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, false, nil
	}
	if err != nil {
		return time.Time{}, false, err
	}

	if s.Position().Batch > mark.Batch {
		s.opts.Logger.Info("discarding the mark of a restore, because a server has written to the data directory since", slog.String("dir", s.opts.Dir))
		return time.Time{}, false, s.RemoveRestoreMark()
	}
	return mark.Saved, true, nil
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
	b.set([]byte{spaceRestores}, append([]byte{formatVersion}, value...))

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
	if len(value) == 0 || value[0] != formatVersion {
		return nil, fmt.Errorf("%w: the history of restores", ErrVersion)
	}
	return value[1:], nil
}
