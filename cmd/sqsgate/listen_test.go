package main

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func TestConnectionLimitsLogTheirSetting(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", "-per-address"} {
		sqsFlag := "--limits-connections" + suffix
		topicFlag := "--topicd-limits-connections" + suffix
		log := new(testcheck.Log)
		at := serveInMemory(t, log, "--limits-connections-per-address=9", "--topicd-limits-connections-per-address=9", sqsFlag+"=2", topicFlag+"=3")

		for _, port := range []struct {
			address string
			limit   int
			want    string
		}{
			{at.SQS, 2, "port=sqs setting=" + sqsFlag + " limit=2 client=127.0.0.1"},
			{at.Topic, 3, "port=topic setting=" + topicFlag + " limit=3 client=127.0.0.1"},
			{at.Admin, adminConnections, "port=admin limit=64 client=127.0.0.1"},
		} {
			for range port.limit + 1 {
				conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", port.address)
				testcheck.Must(t, err)
				t.Cleanup(func() { testcheck.Must(t, conn.Close()) })
			}
			testcheck.Eventually(t, 20*time.Second, port.want, func() bool { return log.Count(port.want) == 1 })
		}
	}
}

// serveInMemory runs a server until the test ends.
func serveInMemory(t *testing.T, log io.Writer, flags ...string) (at addresses) {
	t.Helper()
	ready := filepath.Join(t.TempDir(), "ready")
	cfg := served(t, append(flags, "--in-memory", "--ready-file", ready)...)

	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- runServe(ctx, cfg, slog.New(slog.NewTextHandler(log, nil)), nil) }()
	t.Cleanup(func() {
		stop()
		testcheck.Must(t, <-done)
	})

	testcheck.Eventually(t, 20*time.Second, "ready", func() bool {
		raw, err := os.ReadFile(ready)
		return err == nil && json.Unmarshal(raw, &at) == nil
	})
	return at
}

func TestConnectionLimitsDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		atLimit := connectionLimitLogger(slog.New(slog.NewTextHandler(&log, nil)), "sqs", "--limit")

		client := netip.MustParseAddr("192.0.2.1")
		for range 25 {
			atLimit(client, 10, false)
			atLimit(client, 5, true)
			client = client.Next()
			testcheck.Sleep(time.Minute)
		}

		for _, setting := range []string{"--limit ", "--limit-per-address "} {
			if n := strings.Count(log.String(), setting); n != 3 {
				t.Errorf("%d lines name %q in 25 minutes, want 3", n, setting)
			}
		}
	})
}
