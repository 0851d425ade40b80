package gateway

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsgate/gateway/auth/sigv4"
)

// Without authentication, web pages of unlisted origins are rejected. Other clients are unaffected.
func TestPages(t *testing.T) {
	t.Parallel()
	verifier, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "id", Secret: "secret"}}})
	if err != nil {
		t.Fatal(err)
	}
	const query = "/?Action=Nothing"
	header := func(pairs ...string) http.Header {
		h := http.Header{}
		for i := 0; i < len(pairs); i += 2 {
			h.Set(pairs[i], pairs[i+1])
		}
		return h
	}
	for _, tt := range []struct {
		name         string
		method, host string
		header       http.Header
		signed       bool // signatures are required
		status       int
		allowed      string // Access-Control-Allow-Origin
	}{
		{"a program", "POST", "sqs.example", nil, false, 400, ""},
		{"a program by GET", "GET", "localhost:9324", nil, false, 400, ""},
		{"the address bar, with an action that may change something", "GET", "127.0.0.1:9324", header("Sec-Fetch-Site", "none"), false, 403, ""},
		{"a page", "POST", "127.0.0.1:9324", header("Origin", "https://evil.example"), false, 403, ""},
		{"a page without an origin", "POST", "127.0.0.1:9324", header("Origin", "null"), false, 403, ""},
		{"an image", "GET", "127.0.0.1:9324", header("Sec-Fetch-Site", "cross-site"), false, 403, ""},
		{"an image of another port", "GET", "localhost:9324", header("Sec-Fetch-Site", "same-site"), false, 403, ""},
		{"a page whose name leads here", "GET", "evil.example:9324", nil, false, 403, ""},
		{"a script of a page whose name leads here", "POST", "evil.example:9324", header("Origin", "http://evil.example:9324"), false, 403, ""},
		{"the public name", "GET", "sqs.public.example", nil, false, 400, ""},
		{"a page that is let in", "POST", "127.0.0.1:9324", header("Origin", "http://localhost:3000", "Sec-Fetch-Site", "cross-site"), false, 400, "http://localhost:3000"},
		{"a page of another port", "POST", "127.0.0.1:9324", header("Origin", "http://localhost:3001"), false, 403, ""},
		{"a signed link", "GET", "sqs.example", header("Sec-Fetch-Site", "cross-site"), true, 403, ""},
		{"a page with signatures", "POST", "sqs.example", header("Origin", "https://evil.example"), true, 403, ""},
		{"a page that is let in, with signatures", "POST", "sqs.example", header("Origin", "http://localhost:3000"), true, 403, "http://localhost:3000"},
	} {
		s := newTestServer(t, func(o *Options) {
			o.Origins, o.PublicURL = []string{"http://localhost:3000"}, "https://sqs.public.example"
			if tt.signed {
				o.Auth = verifier
			}
		})
		r := httptest.NewRequestWithContext(t.Context(), tt.method, query, strings.NewReader(""))
		r.Host = tt.host
		for name, values := range tt.header {
			r.Header[name] = values
		}
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		if w.Code != tt.status || w.Header().Get("Access-Control-Allow-Origin") != tt.allowed {
			t.Errorf("%s: status %d, want %d; Access-Control-Allow-Origin %q, want %q", tt.name, w.Code, tt.status, w.Header().Get("Access-Control-Allow-Origin"), tt.allowed)
		}
		if rejected := strings.Contains(w.Body.String(), "AccessDenied"); rejected != (tt.status == 403 && !tt.signed) {
			t.Errorf("%s: answered %s", tt.name, w.Body)
		}
		if tt.allowed != "" && (w.Header().Get("Vary") == "" || !strings.Contains(w.Header().Get("Access-Control-Expose-Headers"), "x-amzn-RequestId")) {
			t.Errorf("%s: headers %v", tt.name, w.Header())
		}
	}
}

// The preflight allows the headers that the AWS SDK for JavaScript sends.
func TestPreflight(t *testing.T) {
	t.Parallel()
	const asked = "amz-sdk-invocation-id,amz-sdk-request,authorization,content-type,x-amz-content-sha256,x-amz-date,x-amz-target,x-amz-user-agent"
	for _, tt := range []struct {
		origins []string
		origin  string
		status  int
		allowed string
	}{
		{[]string{"https://app.example"}, "https://app.example", 200, "https://app.example"},
		{[]string{"*"}, "https://any.example", 200, "*"},
		{[]string{"https://app.example"}, "https://evil.example", 403, ""},
		{[]string{"https://app.example"}, "https://app.example.evil.example", 403, ""},
		{[]string{"https://app.example"}, "http://app.example", 403, ""},
		{nil, "https://app.example", 403, ""},
		{nil, "", 405, ""},
	} {
		s := newTestServer(t, func(o *Options) { o.Origins = tt.origins })
		r := httptest.NewRequestWithContext(t.Context(), http.MethodOptions, "/", nil)
		r.Header.Set("Access-Control-Request-Method", "POST")
		r.Header.Set("Access-Control-Request-Headers", asked)
		r.Header.Set("Access-Control-Request-Private-Network", "true")
		if tt.origin != "" {
			r.Header.Set("Origin", tt.origin)
		}
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		h := w.Header()
		if w.Code != tt.status || h.Get("Access-Control-Allow-Origin") != tt.allowed {
			t.Errorf("%+v: status %d, headers %v", tt, w.Code, h)
		}
		if tt.status != 200 {
			if h.Get("Access-Control-Allow-Headers")+h.Get("Access-Control-Allow-Methods") != "" {
				t.Errorf("%+v: headers %v", tt, h)
			}
			continue
		}
		if h.Get("Access-Control-Allow-Headers") != asked || h.Get("Access-Control-Allow-Methods") != "GET, POST" ||
			h.Get("Access-Control-Allow-Private-Network") != "true" || h.Get("Access-Control-Max-Age") == "" || w.Body.Len() > 0 {
			t.Errorf("%+v: headers %v", tt, h)
		}
	}
}
