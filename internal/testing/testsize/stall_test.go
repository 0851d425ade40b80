package testsize

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

// The limit ends the process, so the test runs itself in another one, with the settings of `make test SLOW=1`.
func TestOnlyQuickTestsAreLimited(t *testing.T) {
	if size := os.Getenv("TESTSIZE_STALL"); size != "" {
		stall(t, size)
		return
	}

	for size, want := range map[string]string{"quick": "it has stalled", "slow": "--- PASS"} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.short", "-test.v", "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "TESTSIZE_SLOW=1", "TESTSIZE_STALL="+size)

		out, err := child.CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Errorf("a %s test ended with %v, and its output lacks %q:\n%s", size, err, want, out)
		}
	}
}

func stall(t *testing.T, size string) {
	if size == "slow" {
		Slow(t)
	}

	t.Run("subtest", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			LimitVirtualTime(t)
			testcheck.Sleep(2 * maxVirtualTime)
		})
	})
}
