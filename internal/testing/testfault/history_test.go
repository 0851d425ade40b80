package testfault

import (
	"os"
	"path/filepath"
	"testing"
)

// endedTest is a test whose cleanup the caller runs.
type endedTest struct {
	testing.TB
	failed  bool
	cleanup *func()
}

func (e endedTest) Cleanup(f func()) { *e.cleanup = f }
func (e endedTest) Failed() bool     { return e.failed }
func (e endedTest) Name() string     { return "TestSimulation/7" }

func TestEachFailureKeepsItsOwnHistory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	t.Setenv(historiesVariable, dir)
	for _, failed := range []bool{true, false, true} {
		var cleanup func()
		KeepHistory(endedTest{t, failed, &cleanup})(func() string { return "all events" })
		cleanup()
	}
	files, err := filepath.Glob(filepath.Join(dir, "TestSimulation-7-*.txt"))
	if err != nil || len(files) != 2 {
		t.Fatalf("files %q, want two; %v", files, err)
	}
	if text, err := os.ReadFile(files[0]); string(text) != "all events\n" {
		t.Errorf("the file has %q; %v", text, err)
	}
}
