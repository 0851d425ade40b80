package limits

import (
	"context"
	"io"
	"os"
	"runtime"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
)

// The test binary is the bare server when it is started for that.
func TestMain(m *testing.M) {
	if os.Getenv("SQSLOAD_TEST_ECHO") == "" {
		os.Exit(m.Run())
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // A read error also stops the server.
		cancel()
	}()
	if err := Serve(ctx, os.Stdout); err != nil {
		panic(err)
	}
}

// measureEchoProcess measures a bare server that runs in a separate process.
func measureEchoProcess(t *testing.T) report.Limit {
	t.Helper()
	t.Setenv("SQSLOAD_TEST_ECHO", "1")

	got, err := echo(t.Context(), Options{Connections: 4, Duration: 300 * time.Millisecond, Echo: []string{os.Args[0]}}.withDefaults())
	testcheck.Must(t, err)
	return got
}

// On a busy machine, a short measurement can end before the server has answered, or has used a tick of CPU time.
func TestEchoProcess(t *testing.T) {
	var got report.Limit
	testcheck.Eventually(t, time.Minute, "a rate", func() bool {
		got = measureEchoProcess(t)
		return got.PerSecond > 0
	})

	t.Run("CPU time", func(t *testing.T) {
		if runtime.GOOS != "linux" {
			t.Skip("the test needs Linux, because the server's CPU time comes from /proc")
		}

		testcheck.Eventually(t, time.Minute, "the server's CPU time", func() bool {
			return got.ServerMicros > 0 || measureEchoProcess(t).ServerMicros > 0
		})
	})

	if _, err := echo(t.Context(), Options{Echo: []string{os.Args[0] + ".none"}}.withDefaults()); err == nil {
		t.Error("a server that does not start was measured")
	}
}

func TestMeasure(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()

	// On a busy machine, a short measurement can end before its first sync or call does.
	testcheck.Eventually(t, time.Minute, "a rate for each limit", func() bool {
		got, err := Measure(t.Context(), Options{Dir: dir, Connections: 4, Duration: 200 * time.Millisecond})
		testcheck.Must(t, err)
		if got.Echo.PerSecond <= 0 || got.Sync.PerSecond <= 0 || got.Group.PerSecond <= 0 {
			return false
		}

		if got.Sync.P50MS <= 0 || got.Echo.P99MS < got.Echo.P50MS {
			t.Errorf("%+v", got)
		}
		return true
	})

	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if _, err := Measure(t.Context(), Options{Dir: dir + "/none", Duration: time.Millisecond}); err == nil {
		t.Error("wrote into a directory that is not there")
	}
}
