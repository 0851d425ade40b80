package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// filled creates a store on disk with tables and a log, and returns its directory.
func filled(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	s := mustOpen(t, Options{Dir: dir, MemTableBytes: 256 << 10})
	m := &model{p: &testPartition{topic: 7}}
	for from := int64(0); from < 3000; from += 20 {
		if err := m.put(from, 20).run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.db.Flush(); err != nil {
		t.Fatal(err)
	}
	for from := int64(3000); from < 3200; from += 20 {
		if err := m.put(from, 20).run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// newest returns the last file of the pattern.
func newest(t *testing.T, dir, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(names) == 0 {
		t.Fatalf("no %s in %s (%v)", pattern, dir, err)
	}
	return names[len(names)-1]
}

// rewrite returns a function that changes the contents of a file.
func rewrite(change func([]byte) []byte) func(path string) error {
	return func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, change(data), 0o600)
	}
}

// flip flips a bit of the byte at a position, which counts from the end if it is negative. Pebble searches a
// table's block for the bit, which takes long unless it is found early.
func flip(at int) func(path string) error {
	return rewrite(func(data []byte) []byte {
		data[(at+len(data))%len(data)] ^= 1
		return data
	})
}

func truncate(size int) func(path string) error {
	return rewrite(func(data []byte) []byte { return data[:size] })
}

// A torn last write is not corruption.
func TestTornLogEndIsAccepted(t *testing.T) {
	dir := t.TempDir()
	s, m := mustOpen(t, Options{Dir: dir}), &model{p: &testPartition{topic: 7}}
	if err := m.put(0, 20).run(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	// The second write reaches the log, and counts as not acknowledged.
	err := errors.Join(m.put(20, 40).run(t.Context(), s), s.Close(), os.WriteFile(filepath.Join(dir, ackedFile), ackedRecord(1), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	path := newest(t, dir, "*.log")
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, info.Size()-info.Size()/4); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, Options{Dir: dir})
	if states, err := s.States(7); err != nil || states[0].End != 20 {
		t.Errorf("partitions %+v, %v; want the first write alone", states, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// Corruption in a large message is found without pebble's search for the flipped bit.
func TestCorruptionInALargeBlock(t *testing.T) {
	inline := Options{Dir: t.TempDir()}
	writeInline(t, inline, 1, 1<<20)
	separated := Options{Dir: t.TempDir()}
	s := mustOpen(t, separated)
	testcheck.Must(t, newPutOp(&testPartition{topic: 7}, &Message{Data: make([]byte, 1<<20)}).run(t.Context(), s))
	testcheck.Must(t, errors.Join(s.db.Flush(), s.Close()))
	for path, want := range map[string]error{newest(t, inline.Dir, "*.sst"): errLargeBlock, newest(t, separated.Dir, "*.blob"): errChecksum} {
		testcheck.Must(t, flip(1<<19)(path))
		if _, err := Open(Options{Dir: filepath.Dir(path)}); !errors.Is(err, want) || !strings.Contains(err.Error(), path) {
			t.Errorf("opening with %s damaged: %v", path, err)
		}
	}
}
