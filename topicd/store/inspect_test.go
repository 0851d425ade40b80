package store

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// freeze returns a function that fails the test if a file in dir has been created, removed or
// written to since. It backdates all modification times so that even rewriting the same bytes shows.
func freeze(t *testing.T, dir string) (assertUnchanged func()) {
	t.Helper()
	describe := func(backdate bool) map[string]string {
		files := make(map[string]string)
		testcheck.Must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			testcheck.Must(t, err)
			modified := info.ModTime()
			if backdate {
				modified = time.Unix(1e9, 0)
				testcheck.Must(t, os.Chtimes(path, modified, modified))
			}
			var data []byte
			if info.Size() > 0 && !info.IsDir() { // closing the empty LOCK would release this process's lock
				data, err = os.ReadFile(path)
			}
			files[path] = fmt.Sprintf("%x, modified %d", sha256.Sum256(data), modified.Unix())
			return err
		}))
		return files
	}
	before := describe(true)
	return func() {
		t.Helper()
		if diff := cmp.Diff(before, describe(false)); diff != "" {
			t.Errorf("the directory has changed (-before +after):\n%s", diff)
		}
	}
}

// copyStore copies a store without its LOCK file, as a backup might. The name of the new directory
// has digits that could be mistaken for a file number.
func copyStore(t *testing.T, from string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "backup-20260101")
	testcheck.Must(t, os.CopyFS(dir, os.DirFS(from)))
	testcheck.Must(t, os.RemoveAll(filepath.Join(dir, lockFile)))
	return dir
}

// assertRejected checks that Verify and Open, twice each, fail with the same error and change
// nothing. It returns that error.
func assertRejected(t *testing.T, o Options) error {
	t.Helper()
	defer freeze(t, o.Dir)()
	var first error
	for range 2 {
		_, verifyErr := Verify(t.Context(), o)
		s, openErr := Open(o)
		if openErr == nil {
			testcheck.Must(t, s.Close())
		}
		if verifyErr == nil || openErr == nil {
			t.Fatalf("Verify: %v; Open: %v; want both to fail", verifyErr, openErr)
		}
		if first == nil {
			first = openErr
		}
		if verifyErr.Error() != first.Error() || openErr.Error() != first.Error() {
			t.Errorf("the errors differ:\nfirst:  %v\nVerify: %v\nOpen:   %v", first, verifyErr, openErr)
		}
	}
	return first
}

// A corrupt store is rejected without a change, the error names the file, and the store opens with
// all its messages once that file is restored.
func TestRestoringTheCorruptFile(t *testing.T) {
	testsize.Slow(t)
	healthy := filled(t)
	for _, tc := range []struct {
		name, file string
		corruption func(path string) error
		pattern    bool // the error names the pattern, because the file's exact name is not known
	}{
		{name: "table corrupt", file: "*.sst", corruption: flip(100)},
		{name: "table truncated", file: "*.sst", corruption: truncate(100)},
		{name: "table missing", file: "*.sst", corruption: os.Remove},
		{name: "blob file corrupt", file: "*.blob", corruption: flip(100)},
		{name: "blob index corrupt", file: "*.blob", corruption: flip(-blobFooterBytes - 8)},
		{name: "blob footer corrupt", file: "*.blob", corruption: flip(-1)},
		{name: "blob file truncated", file: "*.blob", corruption: truncate(100)},
		{name: "blob file empty", file: "*.blob", corruption: truncate(0)},
		{name: "blob file missing", file: "*.blob", corruption: os.Remove},
		{name: "manifest corrupt", file: "MANIFEST-*", corruption: flip(40)},
		{name: "manifest truncated", file: "MANIFEST-*", corruption: rewrite(func(data []byte) []byte { return data[:len(data)/2] })},
		{name: "manifest missing", file: "MANIFEST-*", corruption: os.Remove},
		{name: "manifest marker missing", file: "marker.manifest.*", corruption: os.Remove, pattern: true},
		{name: "format marker missing", file: "marker.format-version.*", corruption: os.Remove, pattern: true},
		{name: "log corrupt", file: "*.log", corruption: flip(40_000)},
		{name: "log truncated", file: "*.log", corruption: truncate(40_000)},
		{name: "log empty", file: "*.log", corruption: truncate(0)},
		{name: "log missing", file: "*.log", corruption: os.Remove, pattern: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := copyStore(t, healthy)
			path := newest(t, dir, tc.file)
			original, err := os.ReadFile(path)
			testcheck.Must(t, errors.Join(err, tc.corruption(path)))

			want := path
			if tc.pattern {
				want = filepath.Join(dir, tc.file)
			}
			var corrupt *corruptError
			if err := assertRejected(t, Options{Dir: dir}); !errors.As(err, &corrupt) || corrupt.File != want {
				t.Errorf("got %v, want a DamagedError for %s", err, want)
			}

			testcheck.Must(t, os.WriteFile(path, original, 0o600))
			s := mustOpen(t, Options{Dir: dir})
			verify(t, s, []*model{{p: &testPartition{topic: 7}}}, []int64{3200})
			testcheck.Must(t, s.Close())
		})
	}
}

// Batches that are missing in the middle are noticed although the last one is there.
func TestGapsAreRejected(t *testing.T) {
	flushed := t.TempDir()
	s, m := mustOpen(t, Options{Dir: flushed}), &model{p: &testPartition{topic: 7}}
	testcheck.Must(t, m.put(0, 10).run(t.Context(), s))
	unflushed := copyStore(t, flushed)
	olderLog := filepath.Base(newest(t, unflushed, "*.log"))
	testcheck.Must(t, errors.Join(s.db.Flush(), m.put(10, 10).run(t.Context(), s), s.Close()))
	// With the new log added, the copy is the store after a crash during the flush.
	for _, path := range []string{newest(t, flushed, "*.log"), newest(t, flushed, ackedFile)} {
		data, err := os.ReadFile(path)
		testcheck.Must(t, errors.Join(err, os.WriteFile(filepath.Join(unflushed, filepath.Base(path)), data, 0o600)))
	}
	testcheck.Must(t, os.Remove(filepath.Join(flushed, olderLog))) // obsolete, kept for reuse
	manifest := filepath.Base(newest(t, flushed, "MANIFEST-*"))
	info, err := os.Stat(filepath.Join(flushed, manifest))
	testcheck.Must(t, err)

	for _, tc := range []struct {
		name, from, file, named string
		corruption              func(path string) error
	}{
		{"older log missing", unflushed, olderLog, "*.log", os.Remove},
		{"older log empty", unflushed, olderLog, olderLog, func(path string) error { return os.Truncate(path, 0) }},
		{"flush cut from the manifest", flushed, manifest, manifest, func(path string) error { return os.Truncate(path, info.Size()-1) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := copyStore(t, tc.from)
			path := filepath.Join(dir, tc.file)
			original, err := os.ReadFile(path)
			testcheck.Must(t, errors.Join(err, tc.corruption(path)))
			var corrupt *corruptError
			err = assertRejected(t, Options{Dir: dir})
			if !errors.As(err, &corrupt) || corrupt.File != filepath.Join(dir, tc.named) || !strings.Contains(err.Error(), "batches 1 to 1 are missing") {
				t.Errorf("got %v, want a gap that names %s", err, tc.named)
			}
			testcheck.Must(t, os.WriteFile(path, original, 0o600))
			s := mustOpen(t, Options{Dir: dir})
			verify(t, s, []*model{m}, []int64{20})
			testcheck.Must(t, s.Close())
		})
	}
}

func TestOtherRejectionsChangeNothing(t *testing.T) {
	healthy := filled(t)
	edit := func(t *testing.T, change func(*Store) error) Options {
		t.Helper()
		o := Options{Dir: copyStore(t, healthy)}
		s := mustOpen(t, o)
		testcheck.Must(t, errors.Join(change(s), s.Close()))
		return o
	}
	only := func(t *testing.T, name string, content []byte) Options {
		t.Helper()
		dir := t.TempDir()
		testcheck.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		return Options{Dir: dir}
	}
	for want, prepare := range map[string]func(*testing.T) Options{
		ErrVersion.Error() + ": /": func(t *testing.T) Options {
			return edit(t, func(s *Store) error { return s.db.Set(formatKey(), []byte{formatVersion + 1}, nil) })
		},
		ErrVersion.Error() + ": pebble": func(t *testing.T) Options {
			dir := copyStore(t, healthy)
			testcheck.Must(t, os.WriteFile(filepath.Join(dir, "marker.format-version.000099.999"), nil, 0o600))
			return Options{Dir: dir}
		},
		"data but no format version": func(t *testing.T) Options {
			return edit(t, func(s *Store) error { return s.db.Delete(formatKey(), nil) })
		},
		"its last message is 3198": func(t *testing.T) Options {
			return edit(t, func(s *Store) error { return s.db.Delete(messageKey(7, 0, 3199), nil) })
		},
		"the caller objects": func(t *testing.T) Options {
			return Options{Dir: copyStore(t, healthy), Check: func(*Store) error { return errors.New("the caller objects") }}
		},
		ErrLocked.Error(): func(t *testing.T) Options {
			o := Options{Dir: t.TempDir()}
			s := mustOpen(t, o)
			t.Cleanup(func() { testcheck.Must(t, s.Close()) })
			return o
		},
		"access.log exists":          func(t *testing.T) Options { return only(t, "access.log", []byte("text")) },
		"no longer supported":        func(t *testing.T) Options { return only(t, "CURRENT", []byte("MANIFEST-000001\n")) },
		"database files are missing": func(t *testing.T) Options { return only(t, ackedFile, ackedRecord(5)) },
	} {
		t.Run(want, func(t *testing.T) {
			o := prepare(t)
			if err := assertRejected(t, o); !strings.Contains(strings.ReplaceAll(err.Error(), o.Dir, "/"), want) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestVerifyOnlyReads(t *testing.T) {
	dir := filled(t)
	verified := func(t *testing.T, o Options) {
		t.Helper()
		defer freeze(t, o.Dir)()
		if report, err := Verify(t.Context(), o); err != nil || report.Messages != 3200 {
			t.Errorf("%+v, %v; want 3200 messages", report, err)
		}
	}
	t.Run("writable directory", func(t *testing.T) { verified(t, Options{Dir: dir}) })
	t.Run("no lock file", func(t *testing.T) { verified(t, Options{Dir: copyStore(t, dir)}) })
	t.Run("during another Verify", func(t *testing.T) {
		verified(t, Options{Dir: dir, Check: func(*Store) error {
			if _, err := Open(Options{Dir: dir}); !errors.Is(err, ErrLocked) {
				t.Errorf("Open during Verify: %v, want ErrLocked", err)
			}
			_, err := Verify(t.Context(), Options{Dir: dir})
			return err
		}})
	})
	// Permissions do not bind root, so this case has a file system that rejects every write.
	t.Run("read-only file system", func(t *testing.T) {
		verified(t, Options{Dir: dir, FS: errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsRead || op.Kind == errorfs.OpFileClose {
				return nil
			}
			if op.Kind != errorfs.OpLock {
				t.Errorf("write operation %d on %s", op.Kind, op.Path)
			}
			return syscall.EROFS
		}))})
	})
	t.Run("no write permission", func(t *testing.T) {
		testcheck.Must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, os.Chmod(path, 0o500))
		}))
		defer func() { testcheck.Must(t, os.Chmod(dir, 0o700)) }()
		verified(t, Options{Dir: dir})
	})
}

// Where directories cannot be locked, the lock on the file LOCK alone keeps other processes out.
func TestLockFileOfAnotherProcess(t *testing.T) {
	const holdLock = "STORE_TEST_HOLD_LOCK"
	if path := os.Getenv(holdLock); path != "" {
		lock, err := vfs.Default.Lock(path)
		testcheck.Must(t, err)
		_, err = os.Stdout.WriteString("locked\n")
		testcheck.Must(t, err)
		_, err = io.Copy(io.Discard, os.Stdin)
		testcheck.Must(t, errors.Join(err, lock.Close()))
		return
	}
	o := Options{Dir: t.TempDir()}
	testcheck.Must(t, mustOpen(t, o).Close())
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), holdLock+"="+filepath.Join(o.Dir, lockFile))
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	testcheck.Must(t, errors.Join(inErr, outErr, cmd.Start()))
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != "locked\n" {
		t.Fatalf("the other process printed %q: %v", line, err)
	}
	if err := assertRejected(t, o); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want ErrLocked", err)
	}
	testcheck.Must(t, errors.Join(stdin.Close(), cmd.Wait()))
	testcheck.Must(t, mustOpen(t, o).Close())
}
