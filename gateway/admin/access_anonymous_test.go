package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The routes that stay open on a port without credentials must show a web page no queue.
func TestOpenRoutesOfAPortWithoutCredentials(t *testing.T) {
	const detail = "the queue payroll"
	certified := Options{NeedsCredential: true, ClientCertificate: true}

	for name, tt := range map[string]struct {
		options          Options
		host             string
		header           http.Header
		metrics, details bool
	}{
		"a local name":             {host: "sqsgate-admin.shop.svc", metrics: true, details: true},
		"Prometheus":               {host: "sqs.example", header: http.Header{"User-Agent": {"Prometheus/3.5.0"}}, metrics: true},
		"a rebound page":           {host: "page.example", header: http.Header{"User-Agent": {"Gecko/20100101 Firefox/140.0"}}},
		"a disguised rebound page": {host: "page.example", header: http.Header{"User-Agent": {"Prometheus/3.5.0"}, "Accept-Language": {""}}},
		"access keys":              {options: Options{NeedsCredential: true, Local: true}, host: "localhost", metrics: true},
		"access keys and any name": {options: Options{NeedsCredential: true}, host: "sqs.example", metrics: true},
		"a client's certificate":   {options: certified, host: "sqs.example", metrics: true, details: true},
	} {
		tt.options.Checks = map[string]Check{"catalog": func(context.Context) error { return errors.New(detail) }}
		port := New(tt.options)
		request := func(path string) *httptest.ResponseRecorder {
			r := httptest.NewRequest(http.MethodGet, "http://"+tt.host+path, nil)
			r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}
			maps.Copy(r.Header, tt.header)
			w := httptest.NewRecorder()
			port.ServeHTTP(w, r)
			return w
		}

		if w := request(healthPath); w.Code != http.StatusOK {
			t.Errorf("%s: /healthz has status %d, want 200", name, w.Code)
		}
		if w := request(metricsPath); (w.Code == http.StatusOK) != tt.metrics {
			t.Errorf("%s: /metrics has status %d, want success: %v", name, w.Code, tt.metrics)
		}

		w := request(readyPath)
		showsDetails := strings.Contains(w.Body.String(), detail)
		namesSetting := strings.Contains(w.Body.String(), "--admin-token-file")
		if w.Code != http.StatusServiceUnavailable || showsDetails != tt.details || namesSetting == tt.details {
			t.Errorf("%s: /readyz returns %d %s, want 503 with details: %v", name, w.Code, w.Body, tt.details)
		}
	}
}
