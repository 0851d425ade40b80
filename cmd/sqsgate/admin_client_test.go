package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCommandsNameAWrongPort(t *testing.T) {
	for want, respond := range map[string]http.HandlerFunc{
		"404 Not Found: this is the SQS port; pass the admin port": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Amzn-Requestid", "1")
			w.Header().Set("Content-Type", "text/xml")
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, "<UnknownOperationException/>")
		},
		"502 Bad Gateway: the response is not from an admin port": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadGateway)
		},
		"as the peer port and the Topic API port do": func(w http.ResponseWriter, _ *http.Request) {
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			_, _ = io.WriteString(conn, "\x00\x00\x00\x04\x00\x00\x00\x00\x00") // the first frame of an HTTP/2 server
			_ = conn.Close()
		},
		"404 Not Found: no such queue": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Amzn-Requestid", "1") // A proxy can add it.
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"version": 1, "error": "no such queue"}`)
		},
	} {
		web := httptest.NewServer(respond)
		var stderr bytes.Buffer
		status := run(t.Context(), []string{"queues", "--admin", web.URL}, nil, io.Discard, &stderr)
		web.Close()
		if status != exitError || !strings.Contains(stderr.String(), want) {
			t.Errorf("status %d and %q, want %q", status, &stderr, want)
		}
	}
}

func TestCommandsShowThatAPortRequiresTLS(t *testing.T) {
	t.Parallel()
	p := startProcess(t, append(newTLSFiles(t).flags("--sqs-tls", "--admin-tls"), "--in-memory")...)
	admin := p.admin.Addr().String()

	for _, args := range [][]string{
		{"queues", "--admin", admin},
		{"backup", "--admin", admin, t.TempDir()},
		{"health", "--listen", p.sqs.Addr().String()},
	} {
		const want = " This port requires TLS: use https://.\n"
		if status, text := command(t, args...); status != exitError || !strings.HasSuffix(text, want) {
			t.Errorf("%s: got status %d and %q, want it to end in %q", args[0], status, text, want)
		}
	}
}
