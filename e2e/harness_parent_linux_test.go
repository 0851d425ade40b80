//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// endWithTests makes the kernel kill a process when the tests exit. A run that times out calls no cleanups.
func endWithTests(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

func TestCrashedRunEndsItsServers(t *testing.T) {
	const asChild = "SQSGATE_E2E_CRASH"
	if os.Getenv(asChild) != "" {
		p := launch(t, "gateway", new(tail), "serve", "--in-memory", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--topic-listen", "127.0.0.1:0")
		_, _ = fmt.Fprintln(os.Stderr, p.cmd.Process.Pid) // The parent fails without it.
		go panic("as a timeout does")
		<-p.exited
	}

	t.Parallel()
	run := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	run.Env = append(os.Environ(), asChild+"=1", "SQSGATE_BIN="+binary, "TMPDIR="+t.TempDir())
	out, _ := run.CombinedOutput() // It panics.

	var pid int
	if _, err := fmt.Sscan(string(out), &pid); err != nil {
		t.Fatalf("the run has started no server: %s", out)
	}
	testcheck.Eventually(t, 10*time.Second, "the server has ended", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || bytes.Contains(stat, []byte(") Z "))
	})
}
