package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// unwritable is a path in which not even root can create a directory.
const unwritable = os.DevNull

func TestDataRoot(t *testing.T) {
	t.Chdir(t.TempDir())
	built := t.TempDir()
	named := t.TempDir()

	for name, c := range map[string]struct{ flag, binaryDir, want string }{
		"a built server":      {"", built, built},
		"an installed server": {"", unwritable, "."},
		"a named directory":   {named, built, named},
	} {
		got, err := DataRoot(c.flag, filepath.Join(c.binaryDir, "sqsgate"))
		if err != nil || got != c.want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
		if left, err := os.ReadDir(c.want); err != nil || len(left) > 0 {
			t.Errorf("%s: the directory has %v (%v), want it empty", name, left, err)
		}
	}
}

func TestUnwritableDataRootNamesTheFlag(t *testing.T) {
	removed := t.TempDir()
	t.Chdir(removed)
	testcheck.Must(t, os.Remove(removed))

	for name, c := range map[string]struct{ flag, binaryDir string }{
		"a named directory has no fallback": {unwritable, t.TempDir()},
		"neither default is writable":       {"", unwritable},
	} {
		got, err := DataRoot(c.flag, filepath.Join(c.binaryDir, "sqsgate"))
		if err == nil || !strings.Contains(err.Error(), "--data-root") {
			t.Errorf("%s: got %q and %v, want an error that names --data-root", name, got, err)
		}
	}
}
