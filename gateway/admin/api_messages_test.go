package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/audit"
)

// secretQueues has one message in every queue. A request that reaches any other method panics.
type secretQueues struct{ Queues }

func (secretQueues) SNS() *topics.Service { return nil }

func (secretQueues) List(context.Context, string, string, int) ([]QueueEntry, string, error) {
	return nil, "", nil
}

func (secretQueues) Messages(context.Context, string, MessageQuery) (*MessageList, error) {
	return &MessageList{Messages: []operator.Message{{Body: operator.Body{Text: "secret"}}}}, nil
}

func TestMessagesNeedATokenBeyondLoopback(t *testing.T) {
	const (
		token  = "0123456789abcdef"
		read   = `"action":"PeekMessages","outcome":"success","resource":"q","detail":"shown 1; contains=REDACTED\u0026group=blue"`
		denied = `"outcome":"denied"`
	)
	for name, c := range map[string]struct {
		options          Options
		host, header     string
		status           int
		response, record string
	}{
		"loopback":       {Options{Local: true}, "localhost", "", 200, "secret", read},
		"rebinding":      {Options{Local: true}, "example.com", "", 403, "Host", denied},
		"proxy":          {Options{Local: true}, "localhost", "X-Forwarded-For", 403, "--admin-token-file", denied},
		"foreign origin": {Options{Local: true}, "localhost", "Origin", 403, "Origin", denied},
		"any address":    {Options{}, "127.0.0.1", "", 403, "--admin-token-file", denied},
		"missing token":  {Options{Token: token, Local: true}, "localhost", "", 401, "Bearer", denied},
		"token":          {Options{Token: token}, "example.com", "Authorization", 200, "secret", read + `,"principal":"admin-token"`},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "audit.log")
			log, err := audit.Open(audit.Options{Path: path})
			if err != nil {
				t.Fatal(err)
			}
			c.options.API, c.options.Audit = secretQueues{}, log
			h := New(c.options)
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://"+c.host+"/api/queues/q/messages?group=blue&contains=secret", nil)
			r.RemoteAddr = "127.0.0.1:1"
			if c.header != "" {
				r.Header.Set(c.header, "Bearer "+token)
			}
			h.ServeHTTP(w, r)
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.response) {
				t.Errorf("status %d with %q, want %d with %q", w.Code, w.Body, c.status, c.response)
			}
			if err := log.Close(); err != nil {
				t.Fatal(err)
			}
			if raw, _ := os.ReadFile(path); !strings.Contains(string(raw), c.record) || strings.Contains(string(raw), "secret") {
				t.Errorf("the audit log is %q, want %q and no body", raw, c.record)
			}
		})
	}
}
