package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

type secretCheckpoint struct{ closed *bool }

func (secretCheckpoint) Size() int64    { return 6 }
func (c secretCheckpoint) Close() error { *c.closed = true; return nil }

func (secretCheckpoint) Archive(w io.Writer) error {
	_, err := io.WriteString(w, "secret")
	return err
}

func TestBackupNeedsTheAccessOfAPeek(t *testing.T) {
	const token = "0123456789abcdef"
	var closed bool
	checkpoint := func(context.Context) (Checkpoint, error) { return secretCheckpoint{&closed}, nil }
	busy := func(context.Context) (Checkpoint, error) { return nil, errors.New("another backup") }
	for name, c := range map[string]struct {
		options  Options
		header   string
		status   int
		response string
	}{
		"loopback":       {Options{Local: true, Checkpoint: checkpoint}, "", 200, "secret"},
		"read-only":      {Options{Local: true, ReadOnly: true, Checkpoint: checkpoint}, "", 200, "secret"},
		"proxy":          {Options{Local: true, Checkpoint: checkpoint}, "X-Forwarded-For", 403, "--admin-token-file"},
		"foreign origin": {Options{Local: true, Checkpoint: checkpoint}, "Origin", 403, `"error": "requests with a foreign Origin`},
		"any address":    {Options{Checkpoint: checkpoint}, "", 403, "--admin-token-file"},
		"missing token":  {Options{Token: token, Local: true, Checkpoint: checkpoint}, "", 401, "Bearer"},
		"token":          {Options{Token: token, Checkpoint: checkpoint}, "Authorization", 200, "secret"},
		"busy":           {Options{Local: true, Checkpoint: busy}, "", 503, "another backup"},
		"YDB":            {Options{Local: true}, "", 501, "hold no messages; save the definitions with `sqsgate export URL`"},
	} {
		t.Run(name, func(t *testing.T) {
			closed, c.options.API = false, secretQueues{}
			h := New(c.options)
			r, w := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://localhost/api/backup", nil), httptest.NewRecorder()
			if c.header != "" {
				r.Header.Set(c.header, "Bearer "+token)
			}
			h.ServeHTTP(w, r)
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.response) {
				t.Errorf("got %d %q, want %d %q", w.Code, w.Body, c.status, c.response)
			}
			if sent := c.status == http.StatusOK; closed != sent || sent && w.Header().Get("Content-Length") != "6" {
				t.Errorf("the checkpoint is closed: %t; headers: %v", closed, w.Header())
			}
		})
	}
}
