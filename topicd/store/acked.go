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

// Pebble takes damage in the write-ahead log for the torn end of the last write, when it
// lies behind what the log itself says was synced, and that is far behind what was. So
// batches are numbered, the last number is part of each batch, and the last one that was
// acknowledged is kept outside the log. A store that has lost it is damaged.

const (
	// ackedFile is written over without a sync after each acknowledged batch: it survives
	// the process. After a power failure it may be old, never new.
	ackedFile  = "ACKED"
	ackedMagic = "sqsgACK1"
	ackedBytes = len(ackedMagic) + 8 + crc32.Size
)

func ackedRecord(round uint64) []byte {
	b := binary.BigEndian.AppendUint64([]byte(ackedMagic), round)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// readAcked reads the last acknowledged batch. 0 = not known: it was never written, or is
// damaged itself, which is no reason to keep the data back.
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
	s.opts.Logger.Warn("file is damaged, the end of the log cannot be checked", slog.String("file", path))
	return 0, nil
}

// openAcked opens the file for the batches to come.
func (s *Store) openAcked() error {
	path := s.opts.FS.PathJoin(s.opts.Dir, ackedFile)
	f, err := s.opts.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("opening %s: %w", path, err)
	}
	s.acked = f
	return nil
}

// noteAcked keeps the number of a batch that is durable, before its ops are answered.
func (s *Store) noteAcked(round uint64) {
	if _, err := s.acked.WriteAt(ackedRecord(round), 0); err != nil && !s.ackedFailed {
		s.ackedFailed = true
		s.opts.Logger.Warn("the acknowledged end of the log cannot be kept", slog.String("file", ackedFile), slog.Any("error", err))
	}
}

// checkAcked reads the number of the last batch and rejects a store that has lost acknowledged
// batches. replayed holds the paths of the logs that pebble has replayed, oldest first.
func (s *Store) checkAcked(acked uint64, replayed []string) error {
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
	case len(replayed) == 0:
		return &DamagedError{
			File: s.opts.FS.PathJoin(s.opts.Dir, "*.log"),
			Err:  fmt.Errorf("batch %d was acknowledged, but the tables end at batch %d and the current write-ahead log is missing", acked, s.round),
		}
	default:
		return &DamagedError{
			File: replayed[len(replayed)-1],
			Err: fmt.Errorf("batch %d was acknowledged, but the write-ahead log ends at batch %d: this file is truncated or corrupt, or a later log is missing",
				acked, s.round),
		}
	}
}

// logs names the write-ahead logs of the directory, oldest first.
func (s *Store) logs() ([]string, error) {
	names, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", s.opts.Dir, err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	slices.Sort(names)
	return names, nil
}
