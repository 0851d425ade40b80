package ui

import (
	"cmp"
	"hash/crc32"
	"net/http"
	"net/http/httputil"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

const proxyToken = "0123456789abcdef-proxy"

// releasedBinary returns the program in SQSGATE_RELEASED_BIN, or else the one under test.
func releasedBinary() string { return cmp.Or(os.Getenv("SQSGATE_RELEASED_BIN"), testedBinary()) }

// startPair starts a topic server with two gateways. The first gateway runs the program under test.
func startPair(t *testing.T, secondProgram string, flags []string) (database, first, second *server) {
	t.Helper()
	ofDatabase := func(flag string) bool {
		return strings.HasPrefix(flag, "--topic") || strings.HasPrefix(flag, "--data-dir")
	}
	databaseFlags := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return !ofDatabase(flag) })
	database = start(t, testedBinary(), append([]string{"topicd"}, databaseFlags...)...)

	flags = append(slices.DeleteFunc(slices.Clone(flags), ofDatabase), "--ydb=grpc://"+database.Topic+"/local", "--peer-listen=127.0.0.1:0")
	flags = append(flags, "--topic-retention=1h") // as with the embedded topic server
	if !hasToken(flags) {
		flags = append(flags, "--admin-token="+proxyToken)
	}
	first = serveAlone(t, testedBinary(), append(flags, "--peer-name=first")...)
	second = serveAlone(t, secondProgram, append(flags, "--peer-name=second")...)
	return database, first, second
}

func hasToken(flags []string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool { return strings.HasPrefix(flag, "--admin-token") })
}

// balance starts a proxy that sends each request to the chosen gateway, and returns its address. If signIn is set, the
// proxy adds proxyToken.
func balance(t *testing.T, signIn bool, choose func(*http.Request) *server) string {
	return "127.0.0.1" + listen(t, &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", choose(r.In).Admin
			if signIn {
				r.Out.Header.Set("Authorization", "Bearer "+proxyToken)
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
}

// servePair starts two gateways that share the queues, behind a proxy. In the mode "two", they serve the console in turn.
// In the mode "released", the second gateway runs releasedBinary, and only the first serves the console.
func servePair(t *testing.T, mode string, flags []string) *server {
	t.Helper()
	program := map[string]string{"two": testedBinary(), "released": releasedBinary()}[mode]
	if program == "" {
		t.Fatalf("GATEWAYS is %q, want two or released", mode)
	}
	database, first, second := startPair(t, program, flags)

	var turn atomic.Uint32
	admin := balance(t, !hasToken(flags), func(r *http.Request) *server {
		n := turn.Add(1)
		if id := r.Header.Get("X-Post-Id"); id != "" { // Only the same gateway recognizes a repeated form.
			n = crc32.ChecksumIEEE([]byte(id))
		}
		if mode == "two" && n%2 == 1 {
			return second
		}
		return first
	})
	return &server{t: t, SQS: first.SQS, Admin: admin, Topic: database.Topic, kill: func() {
		first.kill()
		second.kill()
		database.kill()
	}}
}

// During an upgrade, a page of one version gets its scripts, updates and responses from gateways of both.
func TestPagesWorkAcrossVersions(t *testing.T) {
	t.Parallel()
	_, current, released := startPair(t, releasedBinary(), storage(t))
	for name, pair := range map[string][2]*server{"current": {current, released}, "released": {released, current}} {
		own, other := pair[0], pair[1]
		own.create(name, nil)
		own.fill(name, 2500)

		// The page comes from its own gateway, and its first request for a script reaches the other one.
		var strayed atomic.Bool
		b := newBrowser(t, "http://"+balance(t, true, func(r *http.Request) *server {
			isScript := strings.HasSuffix(r.URL.Path, "/forms.js") || strings.HasSuffix(r.URL.Path, "/scripts.js")
			if r.Header.Get("Sec-Fetch-Dest") == "empty" || (isScript && !strayed.Swap(true)) {
				return other
			}
			if r.Header.Get("Sec-Fetch-Dest") == "script" && strings.HasSuffix(r.URL.Path, "/scripts.js") {
				return current
			}
			if r.Header.Get("Sec-Fetch-Dest") == "script" {
				return released
			}
			return own
		}))
		b.allow("404")
		b.allow("MIME type")
		b.open(200, "/ui/queues/"+name)
		if b.script(`return typeof htmx`) == "undefined" {
			b.see("#unscripted", "Reload the page.")
			b.inspect("unscripted")
			b.open(200, "/ui/queues/"+name)
		}
		own.send(name, "kept")
		b.see("#live", "Visible 2,501")

		b.fill("#attributes", "DelaySeconds", "5")
		b.fill("#tags .inline", "key", "team", "value", "shop")
		b.follow(200, "#tags .inline button")
		b.see("#tags", "team shop")
		b.holds("#attributes", "DelaySeconds", "5")
		b.follow(200, "#attributes button")
		own.has(name, `"DelaySeconds":"5"`)

		b.open(200, "/ui/queues/"+name+"/messages/delete?contains=ORD")
		b.see("#change button", "Delete 2,500 messages")
		b.click("#change button")
		b.see(".good[role=status]", "Deleted 2,500 messages.")
		own.has(name, `"ApproximateNumberOfMessages":"1"`)
	}
}
