package topicclient_test

import (
	"os/exec"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// The test runs a program of its own, because this test binary also links the topic server.
func TestImportChangesNoProcessWideState(t *testing.T) {
	testsize.Slow(t)
	state := func(tags string) string {
		program := exec.CommandContext(t.Context(), "go", "run", "-tags", tags, "./testdata/globals")
		program.Env = append(program.Environ(), "CGO_ENABLED=0") // The race detector's setting would compile the SDK again.
		program.Stderr = t.Output()
		out, err := program.Output()
		testcheck.Must(t, err)
		return string(out)
	}

	if diff := cmp.Diff(state(""), state("library")); diff != "" {
		t.Errorf("the state of the process (-without +with the library):\n%s", diff)
	}
}
