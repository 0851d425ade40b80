package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
)

// served parses the flags of serve on free ports.
func served(t *testing.T, flags ...string) config.Config {
	t.Helper()
	var line struct{ config.Config }
	parser, err := kong.New(&line)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.Parse(append([]string{"--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--topic-listen=127.0.0.1:0", "--stop-delay=0s"}, flags...)); err != nil {
		t.Fatal(err)
	}
	cfg, err := line.Resolved()
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// A running gateway applies new limits, and logs the settings that need a restart.
func TestReloadLimits(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ready := filepath.Join(dir, "ready")
	before := served(t, "--data-dir", filepath.Join(dir, "data"), "--ready-file", ready, "--limits-queues=1")
	log := new(testcheck.Log)
	reloads := make(chan config.Config)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- runServe(ctx, before, slog.New(slog.NewTextHandler(log, nil)), reloads) }()
	var at addresses
	testcheck.Eventually(t, 20*time.Second, "ready", func() bool {
		raw, err := os.ReadFile(ready)
		return err == nil && json.Unmarshal(raw, &at) == nil
	})
	create := func(name string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+at.SQS, strings.NewReader(`{"QueueName":"`+name+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS.CreateQueue")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return 0
		}
		_ = response.Body.Close() // only the status counts
		return response.StatusCode
	}
	if one, two := create("one"), create("two"); one != 200 || two == 200 {
		t.Errorf("statuses %d and %d with room for one queue", one, two)
	}
	after := before
	after.Limits.Queues, after.Limits.HeaderBytes, after.Limits.ResponseBytes, after.Region = 2, 8<<10, 128<<20, "eu-west-1"
	reloads <- after
	testcheck.Eventually(t, 20*time.Second, "the log", func() bool { return log.Has("need a restart") })
	if !log.Has(`changed="limits-queues limits-response-bytes"`) || !log.Has(`settings="region limits-header-bytes"`) {
		t.Errorf("the log: %s", log.String())
	}
	if two, three := create("two"), create("three"); two != 200 || three == 200 {
		t.Errorf("statuses %d and %d with room for two queues", two, three)
	}
	// Limits that the process cannot meet change nothing.
	worse := after
	worse.Limits.Queues, worse.Limits.Connections = 3, 1<<30
	reloads <- worse
	testcheck.Eventually(t, 20*time.Second, "the log", func() bool { return log.Has("cannot reload") })
	if three := create("three"); three == 200 {
		t.Error("a limit was taken beside one that cannot be")
	}
	// No further connection is accepted.
	last := after
	last.Limits.ConnectionsPerAddress, last.Limits.Connections, last.Limits.Requests = 1, 1, 1
	reloads <- last
	testcheck.Eventually(t, 20*time.Second, "the log", func() bool {
		return log.Has(`changed="limits-connections limits-connections-per-address limits-requests"`)
	})
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// A reload attributes an error in the configuration file to --config, as the start does.
func TestReloadErrorNamesTheFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	missing := filepath.Join(dir, "missing.yaml")
	invalid := filepath.Join(dir, "invalid.yaml")
	testcheck.Must(t, os.WriteFile(invalid, []byte("no_such_key: 1\n"), 0o600))
	for _, file := range []string{missing, invalid} {
		want := fmt.Sprintf("--config %q: ", file)
		for _, start := range []struct{ args, env []string }{
			{args: []string{"serve", "--config", file}},
			{args: []string{"topicd", "--config", file}},
			{args: []string{"serve"}, env: []string{"SQSGATE_CONFIG=" + file}},
		} {
			_, err := parseAgain(start.args, start.env)
			if err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%v: error %v, want one that begins with %s", start, err, want)
			}
		}
	}
}

func TestReloadDoesNotNeedTheDefinitions(t *testing.T) {
	gone := t.TempDir() + "/gone.yaml"
	line, err := parseAgain([]string{"serve", "--definitions", gone}, []string{"SQSGATE_DEFINITIONS=" + gone, "SQSGATE_LOG_LEVEL=debug"})
	if err != nil || line.Serve.LogLevel != "debug" {
		t.Errorf("got the level %q and the error %v", line.Serve.LogLevel, err)
	}
}
