package main

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsgate/internal/connlimit"
)

func TestErrorShowsThatAPortRequiresTLS(t *testing.T) {
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.Listener = connlimit.New(connlimit.Options{}).TLSListener(web.Listener, connlimit.TLS{Config: new(tls.Config)})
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

// The SDK keeps the body of a response only in a DeserializationError.
func TestProtocolErrorWithoutTheResponseBody(t *testing.T) {
	response := &smithyhttp.Response{Response: &http.Response{StatusCode: http.StatusBadRequest}}
	err := explainProtocol(&awshttp.ResponseError{ResponseError: &smithyhttp.ResponseError{Response: response, Err: new(json.SyntaxError)}})

	if want := "must support the JSON protocol"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
