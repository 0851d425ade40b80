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

// Keep takes the function that returns the history of a simulation.
type Keep func(history func() string)

// KeepHistory writes the history to a new file if the test fails, and logs the file's path. A seed does not fix the order of
// goroutines, so that file may be the only record of the failure. Call it outside the bubble, so that it also sees a deadlock.
// A panic in another goroutine and the timeout of "go test" end the process at once, and leave only their stack traces.
func KeepHistory(t testing.TB) Keep {
	t.Helper()
	var history func() string
	t.Cleanup(func() {
		if !t.Failed() || history == nil {
			return
		}
		path, err := writeHistory(t.Name(), history())
		if err != nil {
			t.Logf("cannot keep the history: %v", err)
			return
		}
		t.Logf("the complete history is in %s", path)
	})
	return func(f func() string) { history = f }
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
