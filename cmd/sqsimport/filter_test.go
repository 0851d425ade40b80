package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// filtered returns the server behind a filter. If respond returns a status, that is the response. action is empty for SNS.
func (s *server) filtered(respond func(action, request string) (status int, body string)) *server {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body) // the gateway rejects an incomplete body
		action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
		if status, body := respond(action, string(request)); status != 0 {
			http.Error(w, body, status)
			return
		}

		r.Body = io.NopCloser(bytes.NewReader(request))
		s.front.Handler().ServeHTTP(w, r)
	}))
	s.t.Cleanup(web.Close)

	client := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, web.URL)
	client.Client = sqs.New(client.Options(), func(o *sqs.Options) { o.RetryMaxAttempts = 1 })
	return &server{endpoint: client, t: s.t, url: web.URL, front: s.front}
}

// without returns the server as one that does not know the attributes with these prefixes.
func (s *server) without(prefixes ...string) *server {
	return s.filtered(func(_, request string) (int, string) {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.Contains(request, `"`+prefix) }) {
			return http.StatusBadRequest, `{"__type":"com.amazonaws.sqs#InvalidAttributeName"}`
		}
		return 0, ""
	})
}
