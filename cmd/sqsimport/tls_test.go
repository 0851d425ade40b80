package main

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsgate/gateway/peer"
)

func TestErrorShowsThatAPortRequiresTLS(t *testing.T) {
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.Listener = peer.New(peer.Options{}).TLSListener(web.Listener, peer.TLS{Config: new(tls.Config)})
	web.Start()
	t.Cleanup(web.Close)

	secure := &server{url: web.URL}
	plain := newStub(t, &stubQueue{path: "/000000000000/jobs"}).server
	_, _, asSource := moveMessages(t.Context(), secure, plain)
	_, _, asTarget := moveMessages(t.Context(), plain, secure)

	for _, err := range []error{asSource, asTarget} {
		if want := "\nThis port requires TLS: use https://."; err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want it to end in %q", err, want)
		}
	}
}
