package audit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

const cutOffRecord = `{"time":"20`

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	testcheck.Must(t, err)
	return string(text)
}

// Opening must succeed on a full disk, so only the first write ends a line, if that is still necessary.
func TestCutOffLineIsEndedByTheFirstWrite(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(path string) error
		suffix    string // of the file's name afterwards
		want      string
	}{
		"unchanged": {func(string) error { return nil }, "", cutOffRecord + "\nab"},
		"emptied":   {func(path string) error { return os.Truncate(path, 0) }, "", "ab"},
		"repaired":  {func(path string) error { return os.WriteFile(path, []byte("{}\n"), 0o600) }, "", "{}\nab"},
		"rotated":   {func(path string) error { return os.Rename(path, path+".1") }, ".1", cutOffRecord + "\nab"},
	} {
		path := filepath.Join(t.TempDir(), "audit.log")
		testcheck.Must(t, os.WriteFile(path, []byte(cutOffRecord), 0o600))
		out, err := openFile(path)
		testcheck.Must(t, err)
		if got := readText(t, path); got != cutOffRecord {
			t.Errorf("%s: opening has changed the file to %q", name, got)
		}

		testcheck.Must(t, c.meanwhile(path))
		for _, part := range []string{"a", "b"} {
			_, err = out.Write([]byte(part))
			testcheck.Must(t, err)
		}
		testcheck.Must(t, out.Close())
		if got := readText(t, path+c.suffix); got != c.want {
			t.Errorf("%s: the file has %q, want %q", name, got, c.want)
		}
	}
}

func TestFailedWriteLeavesTheLineToTheNext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	testcheck.Must(t, os.WriteFile(path, []byte(cutOffRecord), 0o600))
	out, err := openFile(path)
	testcheck.Must(t, err)
	f, _ := out.(*file)

	writable := f.out
	f.out = f.reader
	if n, err := f.Write([]byte("a")); n != 0 || err == nil {
		t.Errorf("a write that cannot succeed returned %d, %v", n, err)
	}

	f.out = writable
	_, err = f.Write([]byte("a"))
	testcheck.Must(t, err)
	testcheck.Must(t, f.Close())
	if got := readText(t, path); got != cutOffRecord+"\na" {
		t.Errorf("the file has %q", got)
	}
}

func TestRemovedFileLosesNoLaterRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "logs")
		path := filepath.Join(dir, "audit.log")
		testcheck.Must(t, os.Mkdir(dir, 0o700))
		l, err := Open(Options{Path: path})
		testcheck.Must(t, err)
		record := func(action string) {
			l.Record(Event{Action: action, Outcome: Success})
			testcheck.Elapse(tick)
		}

		testcheck.Must(t, os.Remove(path))
		record("recreated")
		testcheck.Must(t, l.Err())
		if got := count(t, []byte(readText(t, path))); got["recreated"] != 1 {
			t.Errorf("after the removal of the file, the log has %v", got)
		}

		testcheck.Must(t, os.RemoveAll(dir))
		record("buffered")
		record("buffered")
		if err := l.Err(); err == nil || !strings.Contains(err.Error(), "reopening") {
			t.Errorf("without the directory, the error is %v", err)
		}

		testcheck.Must(t, os.Mkdir(dir, 0o700))
		testcheck.Elapse(tick)
		testcheck.Must(t, l.Close())
		if got := count(t, []byte(readText(t, path))); got["buffered"] != 2 || len(got) != 1 {
			t.Errorf("after the return of the directory, the log has %v", got)
		}
	})
}
