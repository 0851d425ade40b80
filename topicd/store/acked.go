package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble treats corruption in the write-ahead log as a torn last write if it lies after the position that the
// log records as synced, and that position lags far behind the real one. So batches are numbered, each batch
// stores its number, and the number of the last acknowledged batch is kept outside the log. A store that lacks
// that batch is corrupt.

const (
	// ackedFile is overwritten without a sync after each acknowledged batch, so it survives a process crash.
	// After a power failure it may be behind the log, but never ahead.
	ackedFile  = "ACKED"
	ackedMagic = "sqsgACK1"
	ackedBytes = len(ackedMagic) + 8 + crc32.Size
)

func ackedRecord(round uint64) []byte {
	b := binary.BigEndian.AppendUint64([]byte(ackedMagic), round)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// readAcked returns the number of the last acknowledged batch. It returns 0 if the file is missing or corrupt,
// which is no reason to reject the store.
func (s *Store) readAcked() (uint64, error) {
	path := s.opts.FS.PathJoin(s.opts.Dir, ackedFile)
	b, err := readFile(s.opts.FS, path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", path, err)
	}
	if len(b) == ackedBytes {
		if round := binary.BigEndian.Uint64(b[len(ackedMagic):]); slices.Equal(b, ackedRecord(round)) {
			return round, nil
		}
	}
	s.opts.Logger.Warn("ACKED file is corrupt; cannot check the WAL for lost writes", slog.String("file", path))
	return 0, nil
}

// openAcked opens the file for writing.
func (s *Store) openAcked() error {
	path := s.opts.FS.PathJoin(s.opts.Dir, ackedFile)
	f, err := s.opts.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("opening %s: %w", path, err)
	}
	s.acked = f
	return nil
}

// noteAcked records the number of a durable batch, before its ops complete.
func (s *Store) noteAcked(round uint64) {
	if _, err := s.acked.WriteAt(ackedRecord(round), 0); err != nil && !s.ackedFailed {
		s.ackedFailed = true
		s.opts.Logger.Warn("cannot record the last acknowledged batch", slog.String("file", ackedFile), slog.Any("error", err))
	}
}

// checkAcked reads the number of the last batch and rejects a store that has lost acknowledged
// batches. recovered holds the paths of the logs that pebble has recovered, oldest first.
func (s *Store) checkAcked(acked uint64, recovered []string) error {
	value, err := s.get(roundKey())
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	if len(value) == 8 {
		s.round = binary.BigEndian.Uint64(value)
	}
	switch {
	case s.round >= acked:
		return nil
	case len(recovered) == 0:
		return &corruptError{
			File: s.opts.FS.PathJoin(s.opts.Dir, "*.log"),
			Err: fmt.Errorf("batch %d was acknowledged, but the tables end at batch %d: the current write-ahead log is missing, or the MANIFEST is truncated",
				acked, s.round),
		}
	default:
		return &corruptError{
			File: recovered[len(recovered)-1],
			Err: fmt.Errorf("batch %d was acknowledged, but the write-ahead log ends at batch %d: this file is truncated or corrupt, or a later log is missing",
				acked, s.round),
		}
	}
}

// logs returns the names of the directory's write-ahead logs, oldest first.
func (s *Store) logs() ([]string, error) {
	names, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", s.opts.Dir, err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	slices.Sort(names)
	return names, nil
}
