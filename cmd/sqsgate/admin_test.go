package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

// Every way to present the admin token counts against one limit.
func TestConsoleAttemptsAreLimited(t *testing.T) {
	t.Parallel()
	p := startProcess(t, "--data-dir", t.TempDir(), "--admin-token", "0123456789abcdef")
	guesses := []struct{ method, path, header, value, body string }{
		{http.MethodPost, "/ui/sign-in", "Content-Type", "application/x-www-form-urlencoded", "token=wrong"},
		{http.MethodGet, "/ui/", "Authorization", "Bearer wrong", ""},
		{http.MethodGet, "/ui/", "Cookie", "sqsgate-session=a.1.forged", ""},
		{http.MethodGet, "/api/queues", "Authorization", "Bearer wrong", ""},
	}
	synctest.Test(t, func(t *testing.T) {
		for i := range 10 + len(guesses) {
			g, want := guesses[i%len(guesses)], http.StatusUnauthorized
			if i >= 10 {
				want = http.StatusTooManyRequests
			}
			w, r := httptest.NewRecorder(), httptest.NewRequest(g.method, g.path, strings.NewReader(g.body))
			r.Header.Set(g.header, g.value)
			p.adminServer.Handler.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("attempt %d, %+v: status %d, want %d", i+1, g, w.Code, want)
			}
		}
	})
}

// The routes of the admin port, by the protection that they have without a token.
var (
	describingRoutes = []string{"GET /metrics", "GET /queuez", "GET /api/queues", "GET /api/queues/q", "GET /api/gateways"}
	readingRoutes    = []string{
		"GET /ui/", "POST /api/backup", "GET /api/queues/q/messages", "GET /api/queues/q/blocked-groups",
		"GET /api/queues/q/replays", "GET /api/queues/q/replay-preview?all=true", "GET /api/queues/q/redrive-warnings",
		"GET /api/queues/q/readers", "GET /api/queues/q/readers/peek?reader=r", "GET /api/queues/q/readers/skip?reader=r",
	}
	changingRoutes = []string{
		"POST /api/queues/q/messages/delete?all=true", "POST /api/queues/q/messages/redrive?all=true",
		"POST /api/queues/q/messages/release?all=true", "POST /api/queues/q/replays?all=true",
		"DELETE /api/queues/q/replays/1", "POST /api/reset",
		"POST /api/queues/q/readers/seek?reader=r", "POST /api/queues/q/readers/skip?reader=r", "POST /api/queues/q/readers/drop?reader=r",
	}
)

// adminRequest returns a request from the loopback interface. headers alternates between names and values.
func adminRequest(route string, headers ...string) *http.Request {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, "http://localhost"+path, nil)
	r.RemoteAddr = "127.0.0.1:1000"
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	return r
}

func TestOnlyDirectAccessReachesMessagesWithoutAToken(t *testing.T) {
	t.Parallel()
	withFlags(t, nil, func(t *testing.T, g *embeddedGateway) {
		p := g.process
		g.call("CreateQueue", "q", map[string]any{"QueueName": "q"}, nil)
		wantResponse(t, p.adminServer, adminRequest("GET /api/queues/q/messages"), "200")

		// This admin port believes that other machines can reach it, but has no socket.
		exposed := &gatewayProcess{
			cfg: p.cfg, log: p.log, reg: p.reg, sqs: p.sqs, admin: at{ip: "0.0.0.0"},
			conn: p.conn, store: p.store, catalog: p.catalog, consumer: p.consumer, server: p.server,
		}
		testcheck.Must(t, exposed.assembleAdmin())
		defer exposed.console.Close()

		for _, route := range describingRoutes {
			wantResponse(t, exposed.adminServer, adminRequest(route), "200")
		}
		for _, route := range slices.Concat(readingRoutes, changingRoutes) {
			wantResponse(t, exposed.adminServer, adminRequest(route), "403 token")
			for _, header := range []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"} {
				wantResponse(t, p.adminServer, adminRequest(route, header, "proxy"), "403 token")
			}
		}
	})
}

func TestAdminTokenAndReadOnlyModeCoverEveryRoute(t *testing.T) {
	t.Parallel()
	withFlags(t, []string{"--admin-token", adminToken, "--console-read-only", "--trusted-proxies=127.0.0.1"}, func(t *testing.T, g *embeddedGateway) {
		server := g.process.adminServer
		wantResponse(t, server, adminRequest("GET /healthz"), "200")
		for _, route := range slices.Concat(describingRoutes, readingRoutes, changingRoutes) {
			wantResponse(t, server, adminRequest(route), "401")
		}
		for _, route := range changingRoutes {
			wantResponse(t, server, adminRequest(route, "Authorization", "Bearer "+adminToken), "403 --console-read-only")
		}
		wantResponse(t, server, adminRequest("GET /ui/", "Authorization", "Bearer "+adminToken), "200 Read-only")

		// The clients of a trusted proxy count separately, so none of them reaches the limit on wrong tokens.
		for client := range 20 {
			r := adminRequest("GET /api/queues", "Authorization", "Bearer wrong", "X-Forwarded-For", fmt.Sprint("192.0.2.", client))
			wantResponse(t, server, r, "401")
		}
	})
}
