package teststack

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// object is a JSON object of a request or response.
type object = map[string]any

// Attributes are the attributes of a queue, an SNS topic or a subscription.
type Attributes = map[string]string

// Response is an HTTP response whose body has been read.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Request returns an SQS request in the JSON protocol.
func (s *Stack) Request(action string, params object) *http.Request {
	s.T.Helper()
	body, err := json.Marshal(params)
	testcheck.Must(s.T, err)
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL, bytes.NewReader(body))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return r
}

// QueryRequest returns an SQS request in the Query protocol.
func (s *Stack) QueryRequest(path string, params url.Values) *http.Request {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL+path, strings.NewReader(params.Encode()))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

// Do sends a request that may fail. It may be called from any goroutine.
func (s *Stack) Do(ctx context.Context, r *http.Request) (Response, error) {
	r = r.WithContext(ctx)
	r.RequestURI = "" // SNSRequest sets it for the handler, but a client rejects it.
	res, err := s.Client.Do(r)
	if err != nil {
		return Response{}, err
	}

	body, err := io.ReadAll(res.Body)
	return Response{res.StatusCode, res.Header, body}, errors.Join(err, res.Body.Close())
}

// Call calls an SQS action that must succeed, and returns its result.
func (s *Stack) Call(action string, params object) object {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)

	return s.resultOf(action, got)
}

// resultOf decodes the response to an SQS action that must have succeeded.
func (s *Stack) resultOf(action string, got Response) object {
	s.T.Helper()
	if got.Status != http.StatusOK {
		s.T.Fatalf("%s: %d %s", action, got.Status, got.Body)
	}

	var out object
	if len(got.Body) > 0 { // else the action has no result
		testcheck.Must(s.T, json.Unmarshal(got.Body, &out))
	}
	return out
}

// CallWithRetries is like [Stack.Call], but retries while the queue is unavailable, as SDKs do. It needs virtual time.
func (s *Stack) CallWithRetries(action string, params object) object {
	s.T.Helper()
	for range 20 {
		got, err := s.Do(s.T.Context(), s.Request(action, params))
		testcheck.Must(s.T, err)
		if got.Status != http.StatusServiceUnavailable {
			return s.resultOf(action, got)
		}
		testcheck.Sleep(100 * time.Millisecond)
	}

	s.T.Fatal("the queue does not come back")
	return nil
}

// CallRaw is like [Stack.Call] for benchmarks, and neither encodes nor decodes JSON. members is the request without its
// braces.
func (s *Stack) CallRaw(action, members string) (response []byte) {
	r := httptest.NewRequestWithContext(s.T.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader("{"+members+"}"))
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	s.Handler.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		s.T.Fatalf("%s: %d %s", action, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// CallQuery sends an SQS request in the Query protocol to a path, and returns the response whatever its status.
func (s *Stack) CallQuery(path string, params url.Values) Response {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.QueryRequest(path, params))
	testcheck.Must(s.T, err)
	return got
}

// Succeeds calls an SQS action, and reports whether it succeeded. A failure must have one of the allowed statuses.
func (s *Stack) Succeeds(action string, params object, allowed ...int) bool {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)

	if got.Status == http.StatusOK {
		return true
	}

	for _, status := range allowed {
		if got.Status == status {
			return false
		}
	}

	s.T.Errorf("%s: %d %s, want 200 or one of %v", action, got.Status, got.Body, allowed)
	return false
}

// ErrorCode calls an SQS action that must fail, and returns the error's code in the Query protocol.
func (s *Stack) ErrorCode(action string, params object) string {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status < 400 {
		s.T.Fatalf("%s succeeded: %s", action, got.Body)
	}
	code, _, _ := strings.Cut(got.Header.Get("X-Amzn-Query-Error"), ";")
	return code
}

// WantError calls an SQS action, and checks the status of the response and a phrase of its body.
func (s *Stack) WantError(action string, params object, status int, phrase string) {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status != status || !strings.Contains(string(got.Body), phrase) {
		s.T.Errorf("%s: %d %s, want %d with %q", action, got.Status, got.Body, status, phrase)
	}
}

// Text returns a JSON value as a string, or "" if it is not one.
func Text(v any) string {
	s, _ := v.(string)
	return s
}

// Nested returns the JSON object that o has under a name, or nil.
func Nested(o object, name string) object {
	m, _ := o[name].(object)
	return m
}
