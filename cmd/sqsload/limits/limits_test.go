package limits

import (
	"context"
	"io"
	"os"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testcheck"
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

// The bare server's CPU time is known when it runs in a separate process.
func TestEchoProcess(t *testing.T) {
	t.Setenv("SQSLOAD_TEST_ECHO", "1")
	var got report.Limit
	// CPU time is counted in ticks of 10 ms, and on a busy machine the server may not get one at once.
	for tries := 0; got.ServerMicros <= 0 && tries < 50; tries++ {
		var err error
		got, err = echo(t.Context(), Options{Connections: 4, Duration: 300 * time.Millisecond, Echo: []string{os.Args[0]}}.withDefaults())
		if err != nil {
			t.Fatal(err)
		}
	}
	if got.PerSecond <= 0 || got.ServerMicros <= 0 {
		t.Errorf("%+v", got)
	}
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
