package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// A GET request has no Origin header, so other headers must tell a web page from a program.
func TestGetRequestsOfPages(t *testing.T) {
	t.Parallel()
	const (
		chrome     = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
		firefox    = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
		powerShell = "Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1"
	)
	s := newTestServer(t, func(o *Options) {
		o.Origins = []string{"http://app.example"}
		o.PublicURL = "https://Build-Box.local:443"
	})

	for name, tt := range map[string]struct {
		host      string
		header    http.Header
		certified bool
		remedy    string // "" if the request is admitted
	}{
		"an image in Chrome":     {host: "192.0.2.1:9324", header: http.Header{"User-Agent": {chrome}}, remedy: "cors.origins"},
		"an image in Firefox":    {host: "sqsgate:9324", header: http.Header{"User-Agent": {firefox}}, remedy: "cors.origins"},
		"a media loader":         {host: "localhost:9324", header: http.Header{"User-Agent": {"Player/1"}, "Range": {"bytes=0-1"}}, remedy: "use POST"},
		"a playlist loader":      {host: "localhost:9324", header: http.Header{"User-Agent": {"Player/1"}, "Accept-Language": {"en-US"}}, remedy: "use POST"},
		"the public host":        {host: "build-box.local"},
		"its other spelling":     {host: "BUILD-box.local.:9324"},
		"a name below it":        {host: "page.build-box.local:443", remedy: "public_url"},
		"a rebound page":         {host: "page.example:9324", header: http.Header{"User-Agent": {"curl/8"}}, remedy: "public_url"},
		"a listed origin":        {host: "sqs.example", header: http.Header{"User-Agent": {chrome}, "Origin": {"http://app.example"}}},
		"a page behind a proxy":  {host: "localhost:3000", header: http.Header{"User-Agent": {chrome}, "Sec-Fetch-Site": {"same-origin"}}},
		"PowerShell":             {host: "192.0.2.1:9324", header: http.Header{"User-Agent": {powerShell}}},
		"the fetch of Node.js":   {host: "sqsgate:9324", header: http.Header{"Accept-Language": {"*"}, "Sec-Fetch-Mode": {"cors"}}},
		"a Kubernetes service":   {host: "sqsgate.shop.svc:9324"},
		"a client's certificate": {host: "sqs.example", certified: true},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/?Action=Nothing", nil)
		r.Host = tt.host
		maps.Copy(r.Header, tt.header)
		r.TLS = new(tls.ConnectionState)
		if tt.certified {
			r.TLS.VerifiedChains = [][]*x509.Certificate{{{}}}
		}

		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		want := http.StatusForbidden
		if tt.remedy == "" {
			want = http.StatusBadRequest // The action is unknown.
		}
		if w.Code != want || !strings.Contains(w.Body.String(), tt.remedy) {
			t.Errorf("%s: got %d %s, want %d with %q", name, w.Code, w.Body, want, tt.remedy)
		}
	}
}

// A site can redirect a URL that the user has entered, and the browser still reports that no page is involved.
func TestAddressBarChangesNothing(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(*Options) {})
	actions := slices.AppendSeq(slices.Collect(maps.Keys(s.routes)), maps.Keys(s.snsRoutes))

	var admitted []string
	for _, action := range actions {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/?Action="+action, nil)
		r.Header.Set("Sec-Fetch-Site", "none")
		if s.originError(r, "") == nil {
			admitted = append(admitted, action)
		}
	}

	slices.Sort(admitted)
	want := []string{
		"GetQueueAttributes", "GetSubscriptionAttributes", "GetTopicAttributes", "ListDeadLetterSourceQueues", "ListMessageMoveTasks",
		"ListQueueTags", "ListQueues", "ListSubscriptions", "ListSubscriptionsByTopic", "ListTagsForResource", "ListTopics",
	}
	if !slices.Equal(admitted, want) {
		t.Errorf("the address bar may call %q, want %q", admitted, want)
	}
}
