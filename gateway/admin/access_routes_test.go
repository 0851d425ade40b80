package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/mux"

	"sqsgate/internal/testing/testcheck"
)

// openConsole serves every request that the port admits.
type openConsole struct{}

func (openConsole) ServeHTTP(http.ResponseWriter, *http.Request) {}

func (openConsole) Reject(w http.ResponseWriter, _ *http.Request, reason error) {
	http.Error(w, reason.Error(), http.StatusForbidden)
}

// portWithAllRoutes returns an admin port with the access settings of o.
func portWithAllRoutes(t *testing.T, o Options) *access {
	t.Helper()
	o.API = secretQueues{}
	o.Console = openConsole{}
	o.Profiles = true
	o.Queues = func() error { return nil }
	o.Reset = func(context.Context) error { return nil }

	handler := New(o)
	port, _ := handler.(*access)
	return port
}

var (
	listVariable = regexp.MustCompile(`\{list:([^}]+)\}`)
	anyVariable  = regexp.MustCompile(`\{[^}]+\}`)
)

// requestsForAllRoutes returns a request for each method and list in the port's router, and some for the console.
func requestsForAllRoutes(t *testing.T, port *access) (requests []*http.Request) {
	t.Helper()
	add := func(path string, methods ...string) {
		for _, method := range methods {
			requests = append(requests, httptest.NewRequest(method, "http://localhost"+path, nil))
		}
	}
	for _, path := range []string{"/", "/ui", "/ui/", "/ui/sign-in", "/ui/queues/q/messages"} {
		add(path, http.MethodGet, http.MethodPost)
	}

	router, _ := port.next.(*mux.Router)
	testcheck.Must(t, router.Walk(func(route *mux.Route, _ *mux.Router, _ []*mux.Route) error {
		methods, err := route.GetMethods()
		if err != nil {
			methods = []string{http.MethodGet}
		}

		template, err := route.GetPathTemplate()
		lists := ""
		if match := listVariable.FindStringSubmatch(template); match != nil {
			lists = match[1]
		}
		for list := range strings.SplitSeq(lists, "|") {
			path := listVariable.ReplaceAllString(template, list)
			add(anyVariable.ReplaceAllString(path, "q"), methods...)
		}
		return err
	}))
	return requests
}

func TestEachRouteNeedsEachCredential(t *testing.T) {
	const token = "0123456789abcdef0123456789abcdef"
	both := Options{Token: token, ClientCertificate: true}

	// The sets of routes name their exceptions, so that a new route is covered.
	all := func(*http.Request) bool { return true }
	noProbe := func(r *http.Request) bool { return r.URL.Path != healthPath && r.URL.Path != readyPath }
	notOpen := func(r *http.Request) bool { return noProbe(r) && r.URL.Path != metricsPath }
	bearer := func(r *http.Request) bool { return noProbe(r) && !isConsolePath(r.URL.Path) }
	inAPI := func(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/api/") }
	inBrowser := func(r *http.Request) bool { return inAPI(r) || isConsolePath(r.URL.Path) }
	changes := func(r *http.Request) bool {
		return inAPI(r) && r.Method != http.MethodGet && r.URL.Path != "/api/backup"
	}
	overviews := []string{"/api/", "/api/queues", "/api/queues/q", "/api/gateways", "/api/topics", "/api/topics/q"}
	messages := func(r *http.Request) bool { return inBrowser(r) && !slices.Contains(overviews, r.URL.Path) }

	unchanged := func(*http.Request) {}
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}

	for name, tt := range map[string]struct {
		options Options
		change  func(*http.Request)
		routes  func(*http.Request) bool
		status  int
		reason  string
	}{
		"no TLS":          {Options{ClientCertificate: true}, func(r *http.Request) { r.TLS = nil }, noProbe, 403, "client certificate"},
		"no certificate":  {both, func(r *http.Request) { r.TLS.VerifiedChains = nil }, noProbe, 403, "client certificate"},
		"no token":        {both, header("Authorization", ""), bearer, 401, "token"},
		"another site":    {both, header("Sec-Fetch-Site", "cross-site"), all, 403, "cross-site"},
		"another origin":  {both, header("Origin", "https://example.com"), inBrowser, 403, "Origin"},
		"another host":    {Options{Local: true}, func(r *http.Request) { r.Host = "example.com" }, all, 403, "Host"},
		"a rebound page":  {Options{}, func(r *http.Request) { r.Host = "example.com" }, notOpen, 403, "use an IP address"},
		"access keys":     {Options{Local: true, NeedsCredential: true}, unchanged, notOpen, 403, "--admin-token-file"},
		"beyond loopback": {Options{}, unchanged, messages, 403, "admin token is required"},
		"through a proxy": {Options{Local: true}, header("Via", "proxy"), messages, 403, "admin token is required"},
		"read-only":       {Options{Token: token, ReadOnly: true}, unchanged, changes, 403, "--console-read-only"},
	} {
		port := portWithAllRoutes(t, tt.options)
		for _, r := range requestsForAllRoutes(t, port) {
			if !tt.routes(r) {
				continue
			}

			r.Header.Set("Authorization", "Bearer "+token)
			r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}
			tt.change(r)

			w := httptest.NewRecorder()
			port.ServeHTTP(w, r)
			if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.reason) {
				t.Errorf("%s: %s %s: %d %.200q, want %d with %q", name, r.Method, r.URL.Path, w.Code, w.Body, tt.status, tt.reason)
			}
		}
	}
}
