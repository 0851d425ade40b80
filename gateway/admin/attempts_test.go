package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

const rightToken = "0123456789abcdef"

// guessedPort is an admin port behind the proxy 10.0.0.1.
type guessedPort struct {
	t *testing.T
	http.Handler
}

func newGuessedPort(t *testing.T) guessedPort {
	t.Helper()
	h := New(Options{Token: rightToken, Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}})
	return guessedPort{t, h}
}

func (p guessedPort) expect(remote, forwarded, token string, status int, delay time.Duration) {
	p.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
	r.RemoteAddr = remote + ":1"
	r.Header.Set("X-Forwarded-For", forwarded)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	began := time.Now()
	p.ServeHTTP(w, r)
	if took := time.Since(began); w.Code != status || took != delay {
		p.t.Errorf("%q from %s for %q: status %d after %s, want %d after %s", token, remote, forwarded, w.Code, took, status, delay)
	}
}

func (p guessedPort) exhaust(remote, forwarded string) {
	p.t.Helper()
	for range freeFailures {
		p.expect(remote, forwarded, "wrong", http.StatusUnauthorized, 0)
	}
}

func TestWrongTokensAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGuessedPort(t)
		for range 2 * freeFailures {
			p.expect("192.0.2.1", "", "", http.StatusUnauthorized, 0) // not a guess
		}
		p.exhaust("192.0.2.1", "")
		p.expect("192.0.2.1", "198.51.100.1", "wrong", http.StatusTooManyRequests, time.Second) // not a proxy
		p.expect("192.0.2.1", "", rightToken, http.StatusOK, time.Second)

		var flood sync.WaitGroup
		for range maxDelayed {
			flood.Go(func() { p.expect("192.0.2.1", "", "wrong", http.StatusTooManyRequests, time.Second) })
		}
		synctest.Wait()
		p.expect("192.0.2.1", "", rightToken, http.StatusTooManyRequests, 0) // A further guess learns nothing.
		p.expect("192.0.2.2", "", rightToken, http.StatusOK, 0)
		flood.Wait()

		testcheck.Sleep(failureInterval)
		p.expect("192.0.2.1", "", rightToken, http.StatusOK, 0)
	})
}

func TestWrongTokensCountAgainstTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGuessedPort(t)
		p.exhaust("10.0.0.1", "203.0.113.9, 198.51.100.1")
		p.expect("10.0.0.1", "198.51.100.1", "wrong", http.StatusTooManyRequests, time.Second)
		p.expect("10.0.0.1", "203.0.113.9", rightToken, http.StatusOK, 0)

		p.exhaust("[2001:db8::1]", "")
		p.expect("[2001:db8::2]", "", "wrong", http.StatusTooManyRequests, time.Second)
		p.expect("[2001:db8:0:1::1]", "", rightToken, http.StatusOK, 0)
	})
}

func TestAttemptsAreBounded(t *testing.T) {
	a := attempts{clients: make(map[netip.Addr]*failures)}
	client := netip.MustParseAddr("10.0.0.0")
	for range maxClients + 100 {
		client = client.Next()
		_ = a.try(t.Context(), client, func() bool { return false })
	}
	if len(a.clients) != maxClients {
		t.Errorf("%d clients are remembered, want %d", len(a.clients), maxClients)
	}

	// Canceling a request must not shorten the wait for a verdict.
	a.clients[client].allowance.AllowN(time.Now(), freeFailures-1)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.try(canceled, client, func() bool { return true }); !errors.Is(err, ErrTooManyAttempts) {
		t.Errorf("a canceled attempt returned %v", err)
	}
}
