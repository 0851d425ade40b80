package main

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func TestServeExportsTraces(t *testing.T) {
	t.Parallel()
	exported := new(testcheck.Log)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/custom/traces" {
			_, _ = io.Copy(exported, r.Body) // A partial copy fails the test below.
		}
	}))
	defer collector.Close()
	dir := t.TempDir()
	ready := filepath.Join(dir, "ready")
	cfg := served(t, "--data-dir", filepath.Join(dir, "data"), "--ready-file", ready, "--otlp-endpoint", collector.URL+"/custom/traces")
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- runServe(ctx, cfg, slog.New(slog.DiscardHandler), nil) }()
	defer func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	var at addresses
	testcheck.Eventually(t, 20*time.Second, "ready", func() bool {
		raw, err := os.ReadFile(ready)
		return err == nil && json.Unmarshal(raw, &at) == nil
	})
	response, err := http.Get("http://" + at.SQS + "/?Action=CreateQueue&QueueName=orders")
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close() // Only the header is needed.
	testcheck.Eventually(t, 20*time.Second, "the export", func() bool {
		return exported.Has("CreateQueue orders") && exported.Has(response.Header.Get("X-Amzn-Requestid")) && exported.Has(at.SQS)
	})
}
