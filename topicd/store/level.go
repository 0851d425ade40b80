package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
)

// markedVersion is the version of a store that is marked with a level. Its other keys and values are
// those of formatVersion. Releases that know no levels reject it, which is the purpose of the mark.
const markedVersion = 2

// RaiseLevel marks the store with the format level of the application that writes its messages,
// unless it has that level or a higher one. b is the batch that is being built. The mark is never
// removed; see Options.MaxLevel.
func (s *Store) RaiseLevel(b *Batch, level uint32) error {
	version, err := s.get(formatKey())
	if err != nil {
		return fmt.Errorf("reading the format version: %w", err)
	}
	current, _ := parseVersion(version) // Open has checked it
	if level > max(current, b.level) {
		b.level = level
		b.set(formatKey(), binary.AppendUvarint([]byte{markedVersion}, uint64(level)))
	}
	return nil
}

// parseVersion returns the level in the value of the format key, which is 0 without a mark. ok is false
// for a value that this package does not know.
func parseVersion(value []byte) (level uint32, ok bool) {
	if bytes.Equal(value, []byte{formatVersion}) {
		return 0, true
	}
	rest, marked := bytes.CutPrefix(value, []byte{markedVersion})
	number, size := binary.Uvarint(rest)
	whole := size > 0 && size == len(rest)
	if !marked || !whole || number > math.MaxUint32 {
		return 0, false
	}
	return uint32(number), true
}

// checkVersion returns ErrVersion unless this program may open a store with that value in its format key.
func (s *Store) checkVersion(value []byte) error {
	level, ok := parseVersion(value)
	if !ok {
		return fmt.Errorf("%w: %s has version %v, but this program supports versions %d and %d", ErrVersion, s.opts.Dir, value, formatVersion, markedVersion)
	}
	if s.opts.MaxLevel > 0 && level > s.opts.MaxLevel {
		return fmt.Errorf("%w: %s has format level %d, but this program supports only levels up to %d; run a newer release, or restore a backup from before the upgrade",
			ErrVersion, s.opts.Dir, level, s.opts.MaxLevel)
	}
	return nil
}
