package store

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testsize"
)

// killed writes rounds of messages and returns the disk as a kill of the process leaves it,
// and how many messages were acknowledged.
func killed(t *testing.T, rounds int) (map[string][]byte, int64) {
	t.Helper()
	mem := vfs.NewMem()
	o := memOptions(mem)
	o.MemTableBytes = 8 << 20 // all of it is in the log
	s := mustOpen(t, o)
	m := &model{p: &testPartition{topic: 7}}
	for i := range int64(rounds) {
		if err := m.put(i*5, 5).run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	files := make(map[string][]byte)
	names, err := mem.List(o.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if files[name], err = readFile(mem, mem.PathJoin(o.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	delete(files, "LOCK")
	return files, int64(rounds) * 5
}

// disk creates a file system with the files.
func disk(t *testing.T, files map[string][]byte) vfs.FS {
	t.Helper()
	mem := vfs.NewMem()
	if err := mem.MkdirAll("data", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, data := range files {
		f, err := mem.Create(mem.PathJoin("data", name), vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(slices.Clone(data)); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return mem
}

// whole opens the store on the files. It must either reject them and name a file, or contain every message.
func whole(t *testing.T, what, log string, files map[string][]byte, acked int64) (rejected bool) {
	t.Helper()
	fsys := disk(t, files)
	s, err := Open(memOptions(fsys))
	if corrupt, ok := errors.AsType[*corruptError](err); ok {
		if !strings.HasSuffix(corrupt.File, log) {
			t.Errorf("%s: blames %s: %v", what, corrupt.File, err)
		}
		// A second Open fails too, and the log still exists.
		again, err := Open(memOptions(fsys))
		if !errors.As(err, &corrupt) {
			t.Errorf("%s: opened again: %v, %v", what, again, err)
		}
		if _, err := fsys.Stat("data/" + log); err != nil && files[log] != nil {
			t.Errorf("%s: the log is gone: %v", what, err)
		}
		return true
	}
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	states, err := s.States(7)
	if err != nil {
		t.Fatal(err)
	}
	if len(states) != 1 || states[0].End != acked {
		t.Errorf("%s: opened with %+v of %d messages", what, states, acked)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	return false
}

func newestLog(files map[string][]byte) (log string) {
	for name := range files {
		if strings.HasSuffix(name, ".log") && name > log {
			log = name
		}
	}
	return log
}

// Pebble alone would take the cut for a torn last write, and open without the acknowledged messages behind it.
func TestTruncatedLogIsRejected(t *testing.T) {
	files, acked := killed(t, 4)
	log := newestLog(files)
	files[log] = files[log][:len(files[log])/2]

	if !whole(t, "cut", log, files, acked) {
		t.Error("a store with half of its log opens")
	}
}

// If a log is corrupted anywhere, truncated or removed after a kill, the store is rejected or has lost nothing.
func TestCorruptLogAfterAKill(t *testing.T) {
	testsize.Long(t)
	for _, rounds := range []int{1, 40, 400} {
		files, acked := killed(t, rounds)
		log := newestLog(files)
		if whole(t, "untouched", log, files, acked) {
			t.Fatal("an untouched store is refused")
		}
		data := files[log]
		end := len(data)
		for end > 0 && data[end-1] == 0 {
			end--
		}
		rnd := rand.New(rand.NewPCG(uint64(rounds), 1)) //nolint:gosec // not for security
		step := max(1, end/corruptPlaces)
		rejected := 0
		for at := 0; at < end; at += step {
			p := min(end-1, at+rnd.IntN(step))
			bit := slices.Clone(data)
			bit[p] ^= 1 << rnd.IntN(8)
			zeros := slices.Clone(data)
			clear(zeros[p : p+min(512, end-p)])
			for what, changed := range map[string][]byte{"a bit": bit, "a sector": zeros, "cut": data[:p]} {
				if slices.Equal(changed, data) {
					continue
				}
				with := make(map[string][]byte, len(files))
				maps.Copy(with, files)
				with[log] = changed
				if whole(t, what, log, with, acked) {
					rejected++
				}
			}
		}
		if rejected == 0 {
			t.Errorf("%d rounds: nothing was refused", rounds)
		}
		delete(files, log)
		if !whole(t, "removed", "", files, acked) {
			t.Errorf("%d rounds: a store without its log opens", rounds)
		}
	}
}

// The store opens even if the ACKED file is corrupt, missing or stale.
func TestCorruptAckedFile(t *testing.T) {
	files, acked := killed(t, 40)
	for what, content := range map[string][]byte{
		"empty": {}, "garbage": []byte("garbage"), "old": ackedRecord(3), "torn": ackedRecord(40)[:10],
	} {
		files[ackedFile] = content
		if whole(t, what, "", files, acked) {
			t.Errorf("%s: refused", what)
		}
	}
	delete(files, ackedFile)
	if whole(t, "missing", "", files, acked) {
		t.Error("missing: refused")
	}
}
