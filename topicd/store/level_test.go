package store

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func raiseLevel(t *testing.T, s *Store, levels ...uint32) {
	t.Helper()
	apply(t, s, func(b *Batch) {
		for _, level := range levels {
			if err := s.RaiseLevel(b, level); err != nil {
				t.Error(err)
			}
		}
	})
}

// The mark survives a power failure once it is acknowledged, and never falls.
func TestLevelOnlyRises(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s := mustOpen(t, memOptions(disk))
	raiseLevel(t, s, 4)
	raiseLevel(t, s, 6, 5)
	raiseLevel(t, s, 4)
	o := memOptions(disk.CrashClone(vfs.CrashCloneCfg{}))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	o.MaxLevel = 5
	if _, err := Open(o); !errors.Is(err, ErrVersion) || !strings.Contains(err.Error(), "format level 6") {
		t.Errorf("Open up to level 5: %v", err)
	}
	if _, err := Verify(t.Context(), o); !errors.Is(err, ErrVersion) {
		t.Errorf("Verify up to level 5: %v", err)
	}
	for _, o.MaxLevel = range []uint32{0, 6} {
		s = mustOpen(t, o)
		// Releases without levels accept only the value 01.
		if value, err := s.get(formatKey()); err != nil || !bytes.Equal(value, []byte{2, 6}) {
			t.Errorf("the format key has %x, %v", value, err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestUnknownVersions(t *testing.T) {
	for _, value := range [][]byte{{}, {0}, {1, 4}, {2}, {2, 0x80}, {2, 4, 0}, {2, 0x80, 0x80, 0x80, 0x80, 0x10}, {3, 4}} {
		if level, ok := parseVersion(value); ok {
			t.Errorf("%x is accepted as level %d", value, level)
		}
	}
}
