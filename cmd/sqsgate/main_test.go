package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"sqsgate/config"
	"sqsgate/internal/testing/testenv"
	"sqsgate/internal/testing/testsize"
)

func TestMain(m *testing.M) {
	testscript.Main(localTests{m}, map[string]func(){"sqsgate": main})
}

// localTests runs the tests without the developer's settings. A command of a script keeps its variables.
type localTests struct{ *testing.M }

func (l localTests) Run() int {
	testenv.Isolate()
	return l.M.Run()
}

func TestScripts(t *testing.T) {
	runScripts(t, "testdata")
}

// These scripts wait for real timeouts or start many processes.
func TestSlowScripts(t *testing.T) {
	testsize.Slow(t)
	runScripts(t, "testdata/slow")
}

func runScripts(t *testing.T, dir string) {
	t.Helper()
	testscript.Run(t, testscript.Params{
		Dir: dir,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"waitfile":  waitFile,
			"terminate": terminate,
			"occupy":    occupy,
			"address":   address,
		},
	})
}

// waitFile waits until a file exists: waitfile PATH.
func waitFile(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: waitfile PATH")
	}
	path := ts.MkAbs(args[0])
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-tick.C {
		if _, err := os.Stat(path); err == nil {
			return
		}
	}
	ts.Fatalf("%s did not appear", path)
}

// terminate sends SIGTERM to the background commands; the built-in kill supports only SIGINT.
func terminate(ts *testscript.TestScript, _ bool, _ []string) {
	for _, cmd := range ts.BackgroundCmds() {
		ts.Check(cmd.Process.Signal(syscall.SIGTERM))
	}
}

// address puts an address of a ready file into a variable: address NAME PATH KEY.
func address(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: address NAME PATH KEY")
	}
	var ready map[string]any
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(args[1])), &ready))
	ts.Setenv(args[0], fmt.Sprint(ready[args[2]]))
}

// occupy listens on a free port until the end of the script and puts the
// address into a variable: occupy NAME.
func occupy(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: occupy NAME")
	}
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	ts.Check(err)
	ts.Defer(func() { _ = lis.Close() }) // the script is over
	ts.Setenv(args[0], lis.Addr().String())
}

func signalSelf(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(os.Getpid(), s); err != nil {
		t.Fatal(err)
	}
}

func TestFirstSignalStopsGracefully(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		p := &process{unknownVariables: noVariables, stderr: io.Discard}
		err := p.supervise(t.Context(), config.Config{}, nil, func(ctx context.Context, _ *slog.Logger, _ <-chan config.Config) error {
			signalSelf(t, s)
			<-ctx.Done()
			return nil
		})
		if err != nil {
			t.Errorf("%v: %v", s, err)
		}
	}
}

// Settings that have no effect are logged at startup.
func TestSettingsWithoutEffectAreNamed(t *testing.T) {
	var log bytes.Buffer
	cfg := config.Config{Gateway: config.Gateway{Auth: config.Auth{Mode: config.AuthNone, StrictRegion: true}}}
	p := &process{unknownVariables: noVariables, stderr: &log}
	err := p.supervise(t.Context(), cfg, nil, func(context.Context, *slog.Logger, <-chan config.Config) error { return nil })
	if err != nil || !strings.Contains(log.String(), "setting=--auth-strict-region") {
		t.Errorf("%v; the log: %s", err, log.String())
	}
}

// SIGHUP reloads the settings. Invalid settings change nothing.
func TestHangupReloads(t *testing.T) {
	// A repeated signal can arrive after supervise has returned, and must not end the process then.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)

	var log bytes.Buffer
	bad := true
	p := &process{unknownVariables: noVariables, stderr: &log, again: func() (*commandLine, error) {
		if bad {
			bad = false
			return nil, errors.New("a bad file")
		}
		line := new(commandLine)
		line.Serve.LogLevel = "error"
		return line, nil
	}}
	reread := func(line *commandLine) (config.Config, error) { return line.Serve.Config, nil }
	err := p.supervise(t.Context(), config.Config{}, reread, func(ctx context.Context, log *slog.Logger, reloads <-chan config.Config) error {
		signalSelf(t, syscall.SIGHUP)
		for log.Enabled(ctx, slog.LevelInfo) {
			select {
			case again := <-reloads:
				if again.LogLevel != "error" {
					t.Errorf("got the level %q", again.LogLevel)
				}
				return nil
			case <-time.After(10 * time.Millisecond):
				signalSelf(t, syscall.SIGHUP) // the first reload is invalid, so send it again
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		<-reloads
		return nil
	})
	if err != nil || !strings.Contains(log.String(), "a bad file") {
		t.Errorf("%v; the log: %s", err, log.String())
	}
}

// The process survives the exit of the reader of its standard error.
func TestBrokenStandardError(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	p := &process{unknownVariables: noVariables, stderr: w}
	err = p.supervise(t.Context(), config.Config{}, nil, func(_ context.Context, log *slog.Logger, _ <-chan config.Config) error {
		for range 3 {
			log.Warn("nobody reads this")
			signalSelf(t, syscall.SIGPIPE) // as a write to the broken standard error would
		}
		return nil
	})
	if err := errors.Join(err, w.Close()); err != nil {
		t.Error(err)
	}
}

func TestSecondSignalStopsAtOnce(t *testing.T) {
	testsize.Slow(t)
	release := make(chan struct{})
	defer close(release)
	p := &process{unknownVariables: noVariables, stderr: io.Discard}
	err := p.supervise(t.Context(), config.Config{}, nil, func(ctx context.Context, _ *slog.Logger, _ <-chan config.Config) error {
		signalSelf(t, syscall.SIGTERM)
		<-ctx.Done()
		<-time.After(10 * duplicateSignal) // Signals arrive only in real time.
		signalSelf(t, syscall.SIGTERM)
		<-release
		return nil
	})
	if !errors.Is(err, errSecondSignal) {
		t.Errorf("got %v", err)
	}
}

func TestDuplicateSignalIsIgnored(t *testing.T) {
	for delay, want := range map[time.Duration]error{0: nil, 100 * time.Millisecond: nil, 101 * time.Millisecond: errSecondSignal} {
		synctest.Test(t, func(t *testing.T) {
			done, stops := make(chan error, 1), make(chan os.Signal, 1)
			time.AfterFunc(delay, func() { stops <- syscall.SIGTERM })
			time.AfterFunc(time.Second, func() { done <- nil })
			if err := awaitStop(done, stops, stopTimeout); !errors.Is(err, want) {
				t.Errorf("a second signal after %v: got %v, want %v", delay, err, want)
			}
		})
	}
}

func TestStopIsCutShort(t *testing.T) {
	// The first Notify of a process starts goroutines and channels of the runtime, which must not belong to a bubble.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	signal.Stop(hangups)

	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		p := &process{unknownVariables: noVariables, stderr: io.Discard}
		start := time.Now()
		err := p.supervise(ctx, config.Config{}, nil, func(context.Context, *slog.Logger, <-chan config.Config) error {
			cancel()
			<-release
			return nil
		})
		if !errors.Is(err, errStopTimeout) || time.Since(start) != stopTimeout {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
		close(release)
	})
}

func noVariables(config.Auth) []string { return nil }

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}
