//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sqsgate/internal/testing/testenv"
)

// binary is the sqsgate under test; TestMain sets it before any test runs.
var binary string

// parallelTests is the number of tests that run in parallel. They mostly wait, so it exceeds the default, the
// number of CPUs.
const parallelTests = "8"

func TestMain(m *testing.M) {
	if url := os.Getenv(workerQueue); url != "" {
		os.Exit(workerProcess(url))
	}
	if cluster() == "" {
		testenv.Isolate()
	} else {
		testenv.IsolateExceptCluster()
	}

	flag.Parse()
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if !chosen {
		if err := flag.Set("test.parallel", parallelTests); err != nil {
			fmt.Fprintln(os.Stderr, "setting the number of parallel tests:", err)
			os.Exit(1)
		}
	}
	os.Exit(withBinary(m.Run))
}

func withBinary(run func() int) int {
	if given := os.Getenv("SQSGATE_BIN"); given != "" {
		binary = given
		return run()
	}
	dir, err := os.MkdirTemp("", "sqsgate-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "making a directory for the binary:", err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover temporary file is harmless
	binary = filepath.Join(dir, "sqsgate")
	build := exec.Command("go", "build", "-o", binary, "sqsgate/cmd/sqsgate")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "building sqsgate:", err)
		return 1
	}
	return run()
}

// buildTool returns the path of sqsload or sqsimport. It builds the program unless make has put it beside the server.
func buildTool(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(filepath.Dir(binary), name)
	if _, err := os.Stat(path); err == nil {
		return path
	}

	path = filepath.Join(t.TempDir(), name)
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", path, "sqsgate/cmd/"+name).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", name, err, out)
	}
	return path
}
