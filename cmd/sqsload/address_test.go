package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"sqsgate/internal/testing/testcheck"
)

func TestEndpointsWithoutAScheme(t *testing.T) {
	var flags loadFlags
	testcheck.Must(t, kong.ApplyDefaults(&flags))

	o, err := flags.options("localhost:1, 2")
	testcheck.Must(t, err)
	if o.Endpoint.String() != "http://localhost:1" || o.Others[0].String() != "http://127.0.0.1:2" {
		t.Errorf("the endpoints are %s and %s", o.Endpoint, o.Others)
	}

	_, err = flags.options("localhost:1,")
	if err == nil || !strings.Contains(err.Error(), `""`) {
		t.Errorf("a trailing comma gives %v", err)
	}
}

func TestAdminWithoutAScheme(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"version":1}`)
	}))
	defer web.Close()

	flags := topicFlags{Admin: web.Listener.Addr().String()}
	conn, err := flags.connect(t.Context(), false, tlsFlags{})
	testcheck.Must(t, err)
	conn.Close()
}

func TestUntrustedCertificateNamesTheFlag(t *testing.T) {
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()

	var out strings.Builder
	status := run(t.Context(), []string{"run", "--quiet", "--endpoint", web.URL}, io.Discard, &out)
	if status != exitError || !strings.Contains(out.String(), "--ca-file") {
		t.Errorf("exit status %d: %s", status, &out)
	}
}
