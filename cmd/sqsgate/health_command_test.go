package main

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

func TestHealthURL(t *testing.T) {
	for _, tc := range []struct{ env, want string }{
		{"", "http://127.0.0.1:9324/health"},
		{"SQSGATE_LISTEN=0.0.0.0:80", "http://127.0.0.1:80/health"},
		{"SQSGATE_LISTEN=:81", "http://127.0.0.1:81/health"},
		{"SQSGATE_LISTEN=[::]:82", "http://127.0.0.1:82/health"},
		{"SQSGATE_LISTEN=83", "http://127.0.0.1:83/health"},
		{"SQSGATE_LISTEN=[::1]:84 SQSGATE_SQS_TLS_CERT=c", "https://[::1]:84/health"},
		{"SQSGATE_SQS_TLS_CERT=c SQSGATE_SQS_TLS_CLIENT_CA=ca", "http://127.0.0.1:9325/readyz"},
		{"SQSGATE_SQS_TLS_CLIENT_CA=ca SQSGATE_ADMIN_TLS_CERT=c", "https://127.0.0.1:9325/readyz"},
	} {
		line, err := parseAgain([]string{"health"}, strings.Fields(tc.env))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := healthURL(line.Health.Config); got != tc.want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", tc.env, got, err, tc.want)
		}
	}
}

func TestHealthFollowsTheServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cert, key := writeCertificate(t, dir)
	p := startProcess(t, "--data-dir", filepath.Join(dir, "data"), "--sqs-tls-cert", cert, "--sqs-tls-key", key)
	expect := func(address string, wantStatus int, wantText string) {
		t.Helper()
		status, text := command(t, "health", "--listen", address, "--sqs-tls-cert", cert)
		if status != wantStatus || !strings.Contains(text, wantText) {
			t.Errorf("got status %d and %q, want %d and %q", status, text, wantStatus, wantText)
		}
	}
	expect(p.sqs.Addr().String(), exitError, "status 503")
	if err := p.declare(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect(p.sqs.Addr().String(), exitOK, "healthy")
	expect("127.0.0.1:0", exitUsage, "--listen")
}

func TestHealthShowsOnlyThePlainTextOfARejection(t *testing.T) {
	const elsewhere = "/readyz on the admin port and the log have the cause"

	for _, c := range []struct {
		status                  int
		contentType, body, want string
	}{
		{http.StatusBadRequest, "text/plain", strings.Repeat("x", 301), strings.Repeat("x", 300)},
		{http.StatusBadRequest, "text/plain", "\x1b[2J\n", `\x1b[2J`},
		{http.StatusBadRequest, "text/html", "<html>", elsewhere},
		{http.StatusServiceUnavailable, "text/plain", "unavailable", elsewhere},
	} {
		response := &http.Response{
			StatusCode: c.status, Header: http.Header{"Content-Type": {c.contentType}}, Body: io.NopCloser(strings.NewReader(c.body)),
		}
		if got := unhealthyHint(response); got != c.want {
			t.Errorf("status %d with %s: got %q, want %q", c.status, c.contentType, got, c.want)
		}
	}
}
