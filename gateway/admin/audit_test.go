package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
)

func TestCredentialsAndAudit(t *testing.T) {
	const token = "hush-0123456789abcdef"
	verified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}
	for _, c := range []struct {
		method, token string
		tls           *tls.ConnectionState
		status        int
		record        string
	}{
		{http.MethodGet, token, verified, http.StatusOK, ""},
		{http.MethodGet, token, &tls.ConnectionState{}, http.StatusForbidden, `"outcome":"denied","reason":"missing client certificate","resource":"/metrics"`},
		{http.MethodGet, "hush-wrong", verified, http.StatusUnauthorized, `"outcome":"denied","reason":"missing or wrong token"`},
		{http.MethodPost, token, verified, http.StatusMethodNotAllowed, `"action":"POST","outcome":"failure","reason":"status 405","resource":"/metrics","principal":"admin-token"`},
	} {
		path := filepath.Join(t.TempDir(), "audit.log")
		log, err := audit.Open(audit.Options{Path: path})
		if err != nil {
			t.Fatal(err)
		}
		h := New(Options{Token: token, ClientCertificate: true, Audit: log, Forwarders: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}})
		w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, "/metrics?token=hush", nil)
		r.TLS = c.tls
		r.Header.Set("X-Forwarded-For", "203.0.113.1, 198.51.100.7")
		r.Header.Set("Authorization", "Bearer "+c.token)
		h.ServeHTTP(w, r)
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		raw, _ := os.ReadFile(path)
		if c.record != "" && !strings.Contains(string(raw), `"forwarded_for":"198.51.100.7"`) {
			t.Errorf("the record %s does not name the client behind the proxy", raw)
		}
		if got := string(raw); w.Code != c.status || !strings.Contains(got, c.record) || (got == "") != (c.record == "") || strings.Contains(got, "hush") {
			t.Errorf("status %d and log %q, want %d and %q", w.Code, got, c.status, c.record)
		}
	}
}

// editedQueues changes one message in every queue.
type editedQueues struct{ secretQueues }

func (editedQueues) EditMessages(context.Context, string, Edit) (*EditResult, error) {
	return &EditResult{Matched: 1, Changed: 1}, nil
}

func TestAChangeHasOneAuditRecord(t *testing.T) {
	for url, want := range map[string]string{
		"http://localhost/api/queues/q/messages/delete?all=true":  `"action":"DeleteMessages","outcome":"success"`,
		"http://localhost/api/queues/q/messages/delete?all=maybe": `"action":"POST","outcome":"failure","reason":"status 400"`,
	} {
		path := filepath.Join(t.TempDir(), "audit.log")
		log, err := audit.Open(audit.Options{Path: path})
		testcheck.Must(t, err)
		h := New(Options{Local: true, API: editedQueues{}, Audit: log})
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, url, nil))
		testcheck.Must(t, log.Close())
		if raw, _ := os.ReadFile(path); strings.Count(string(raw), "\n") != 1 || !strings.Contains(string(raw), want) {
			t.Errorf("%s: the audit log is %s", url, raw)
		}
	}
}
