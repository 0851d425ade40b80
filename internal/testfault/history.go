package testfault

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// historiesVariable names the directory of the histories. The Makefile sets it to bin/histories, which CI keeps.
const historiesVariable = "SQSGATE_HISTORIES"

// KeepHistory writes the result of history to a new file if the test fails, and logs the file's path. A seed does not fix
// the order of goroutines, so that file may be the only record of the failure.
func KeepHistory(t testing.TB, history func() string) {
	t.Helper()
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		path, err := writeHistory(t.Name(), history())
		if err != nil {
			t.Logf("cannot keep the history: %v", err)
			return
		}
		t.Logf("the complete history is in %s", path)
	})
}

func writeHistory(test, history string) (path string, err error) {
	dir := cmp.Or(os.Getenv(historiesVariable), filepath.Join(os.TempDir(), "sqsgate-histories"))
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	file, err := os.CreateTemp(dir, strings.ReplaceAll(test, "/", "-")+"-*.txt")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(history + "\n")
	return file.Name(), cmp.Or(err, file.Close())
}
