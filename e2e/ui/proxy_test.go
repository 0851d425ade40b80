package ui

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

const prefix = "/tools/sqs"

// listen serves on loopback, and returns the port with its colon.
//
// It reads each request's body first, as nginx does. A server closes that body when the response begins. If a
// ReverseProxy has not yet checked for the body's end by then, it cuts the response short.
func listen(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil { // The browser has cancelled the request.
			w.WriteHeader(http.StatusBadRequest)
			return
		}

		buffered := r.Clone(r.Context())
		buffered.Body = io.NopCloser(bytes.NewReader(body))
		handler.ServeHTTP(w, buffered)
	}))
	t.Cleanup(server.Close)
	return server.URL[strings.LastIndex(server.URL, ":"):]
}

// browseThroughProxy returns a browser behind a proxy that removes prefix, decodes the path as nginx
// does, and says nothing about either. The proxy passes on the requests that admit accepts.
func (s *server) browseThroughProxy(admit func(*http.Request) bool) *browser {
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL = &url.URL{Scheme: "http", Host: s.Admin, Path: strings.TrimPrefix(r.In.URL.Path, prefix), RawQuery: r.In.URL.RawQuery}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	port := listen(s.t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, prefix+"/") && admit(r) {
			forward.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	return newBrowser(s.t, "http://127.0.0.1"+port+prefix)
}

func TestPathPrefix(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef-token"
	s := serve(t, append(storage(t), "--admin-token="+token)...)
	b := s.browseThroughProxy(func(*http.Request) bool { return true })
	b.open(401, "/")
	b.fill("form", "token", token)
	b.follow(200, "form button")
	b.submit(200, "create", "name", "shop/orders")
	s.send("shop/orders", "hello")
	b.see("#live", "Visible 1") // without a reload
	b.follow(200, ".tabs [href$=messages]")
	b.click(".message summary")
	b.follow(200, ".message dd a")
	b.await(`location.pathname === "` + prefix + `/ui/queues/shop~orders/messages/0/0"`)
	b.await(`[...document.links].every((a) => a.pathname.startsWith("` + prefix + `/ui/"))`)
	b.follow(401, "header form button")
	b.open(401, "/ui/queues/shop~orders/partitions")
	b.fill("form", "token", token)
	b.follow(200, "form button")
	b.see("h2", "Partitions")
}
