package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
)

func TestUnreportedDeduplicationIsNoted(t *testing.T) {
	from := newStub(t,
		&stubQueue{path: "/000000000000/unreported.fifo"},
		&stubQueue{path: "/000000000000/reported.fifo", attributes: values{api.AttrContentBased: "false"}},
		&stubQueue{path: "/000000000000/standard"},
	)
	_, stderr, err := moveMessages(t.Context(), from.server, newServer(t, ""))
	testcheck.Must(t, err)

	// A note about several queues would begin differently.
	if !strings.Contains(stderr, `note: queue "unreported.fifo": the source does not report ContentBasedDeduplication`) {
		t.Errorf("the notes are:\n%s", stderr)
	}
}

func TestFIFOMessageWithoutAGroupStays(t *testing.T) {
	from := newStub(t, &stubQueue{path: "/000000000000/orders.fifo", messages: []object{stubMessage("1", nil), stubMessage("2", nil)}})
	_, _, err := moveMessages(t.Context(), from.server, newServer(t, ""))

	if !errors.Is(err, errNoGroup) || !strings.Contains(err.Error(), "2 of the received messages stay") || from.deletedBodies() != "" {
		t.Errorf("got %v, and deleted %q", err, from.deletedBodies())
	}
}

// newTextServer gives the same response to every request.
func newTextServer(t *testing.T, status int, text string) *server {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, status) }))
	t.Cleanup(web.Close)
	return &server{url: web.URL}
}

func TestServerWithoutTheJSONProtocol(t *testing.T) {
	modern := newStub(t, &stubQueue{path: "/000000000000/jobs"}).server
	for text, status := range map[string]int{
		"Bad Request": http.StatusBadRequest,
		"<ErrorResponse><Error><Code>MissingAction</Code></Error></ErrorResponse>": http.StatusBadRequest,
		"404 page not found": http.StatusNotFound, // The text begins like a JSON number.
		"<html>":             http.StatusOK,
	} {
		old := newTextServer(t, status, text)
		_, _, asSource := moveMessages(t.Context(), old, modern)
		_, _, asTarget := moveMessages(t.Context(), modern, old)

		for _, err := range []error{asSource, asTarget} {
			if err == nil || !strings.Contains(err.Error(), "must support the JSON protocol") {
				t.Errorf("%s: got %v", text, err)
			}
		}
	}
}

func TestErrorPageOfAProxyIsNotAProtocolError(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusTooManyRequests} {
		proxy := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, newTextServer(t, status, "<html>").url)
		_, err := proxy.ListQueues(t.Context(), nil, func(o *sqs.Options) { o.RetryMaxAttempts = 1 })

		if err == nil || strings.Contains(explainProtocol(err).Error(), "JSON protocol") {
			t.Errorf("status %d: got %v", status, explainProtocol(err))
		}
	}
}

func TestTruncatedJSONResponseIsNotAProtocolError(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-amz-json-1.0")
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte(`{"QueueUrls": [`)) // the client reports a failure
	}))
	t.Cleanup(web.Close)

	source := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, web.URL)
	_, err := source.ListQueues(t.Context(), nil, func(o *sqs.Options) { o.RetryMaxAttempts = 1 })

	if err == nil || strings.Contains(explainProtocol(err).Error(), "JSON protocol") {
		t.Errorf("got %v", explainProtocol(err))
	}
}
