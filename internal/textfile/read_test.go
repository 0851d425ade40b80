package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestMarkSelectsTheEncoding(t *testing.T) {
	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		for _, want := range []string{"", "a", "Zürich 注文 👩\r\n", strings.Repeat("注", 10_000)} {
			if got, err := Read(save(want), 1<<20); err != nil || string(got) != want {
				t.Errorf("got %.40q, %v; want %.40q", got, err, want)
			}
		}
	})
}

func TestBytesWithoutAMarkAreUnchanged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for _, want := range []string{"\xff", "\xef\xbb", "caf\xe9\r\n", "h\x00u\x00", " \ufeffa", "a\xff\xfe", "e\u0301"} {
		testcheck.Must(t, os.WriteFile(path, []byte(want), 0o600))
		if got, err := Read(path, 1<<20); err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestSizeLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	testcheck.Must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	if got, err := Read(path, 1<<20); err != nil || len(got) != 1<<20 {
		t.Errorf("a file at the limit gives %d bytes and %v", len(got), err)
	}

	testcheck.Must(t, os.Truncate(path, 1<<20+1))
	if _, err := Read(path, 1<<20); err == nil || err.Error() != "read "+path+": the file is larger than 1 MiB" {
		t.Errorf("a file above the limit gives %v", err)
	}
}

func TestErrorsNameThePath(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{dir, filepath.Join(dir, "missing")} {
		_, err := Read(path, 1<<20)
		if named, ok := errors.AsType[*fs.PathError](err); !ok || named.Path != path {
			t.Errorf("got %v, want an error about %s", err, path)
		}
	}
}

func TestJoinedPEMFilesLoseEveryMark(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bundle.pem")
	testcheck.Must(t, os.WriteFile(path, []byte("\uFEFFfirst\n\uFEFFsecond\n"), 0o600))
	if got, err := ReadPEM(path); err != nil || string(got) != "first\nsecond\n" {
		t.Errorf("got %q, %v", got, err)
	}
}
