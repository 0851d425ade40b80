package ui

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// The browser resolves these names to loopback, but does not trust them as it trusts 127.0.0.1. It therefore sends the
// same headers as to another machine.
const (
	siteName   = "site.example"
	serverName = "sqsgate"
)

// relay forwards requests to the SQS port, and reports the status of each action. That shows whether the server has
// rejected a request, or the browser has not sent it.
type relay struct {
	t        *testing.T
	port     string
	statuses chan int
}

func newRelay(t *testing.T, s *server) *relay {
	r := &relay{t: t, statuses: make(chan int, 100)}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.SQS})
	proxy.ModifyResponse = func(response *http.Response) error {
		if response.Request.URL.Query().Has("Action") {
			r.statuses <- response.StatusCode
		}
		return nil
	}
	r.port = listen(t, proxy)
	return r
}

func (r *relay) want(what string, status int) {
	r.t.Helper()
	select {
	case got := <-r.statuses:
		if got != status {
			r.t.Errorf("%s has status %d, want %d", what, got, status)
		}
	case <-time.After(patience):
		r.t.Fatalf("%s has not reached the server", what)
	}
}

// site serves an empty page, and redirects to the URL in the parameter "to".
func site(w http.ResponseWriter, r *http.Request) {
	if to := r.URL.Query().Get("to"); to != "" {
		http.Redirect(w, r, to, http.StatusFound)
		return
	}
	_, _ = io.WriteString(w, "<!doctype html><body>") // The test fails without the page.
}

// script runs statements in the current page, and returns their result as text.
func (b *browser) script(statements string) string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[string](`(async () => {`+statements+`})().then(String, String)`, chromedp.EvalAwaitPromise))
}

func TestOtherSiteCannotChangeAQueue(t *testing.T) {
	t.Parallel()
	sitePort := listen(t, http.HandlerFunc(site))
	listed := "http://127.0.0.1" + sitePort
	s := serveAlone(t, testedBinary(), append(storage(t), "--cors-origins="+listed)...)
	s.create("jobs", nil)
	r := newRelay(t, s)
	b := newBrowser(t, "http://"+siteName+sitePort)
	b.allow("") // The browser logs each rejection.

	const deletion = "/000000000000/jobs?Action=DeleteQueue"
	target := "http://" + serverName + r.port + deletion
	b.open(http.StatusOK, "/")
	for what, statements := range map[string]string{
		"an image":                `new Image().src = %s`,
		"a frame":                 `document.body.appendChild(document.createElement("iframe")).src = %s`,
		"a disguised GET request": `await fetch(%s, {mode: "no-cors", referrer: "", headers: {"Accept-Language": "", "User-Agent": "curl"}})`,
		"a form":                  `await fetch(%s, {mode: "no-cors", method: "POST", body: new URLSearchParams()})`,
	} {
		b.script(fmt.Sprintf(statements, quote(target)))
		r.want(what, http.StatusForbidden)
	}

	b.open(http.StatusForbidden, "/?to="+url.QueryEscape("http://127.0.0.1"+r.port+deletion))
	r.want("a redirect of an entered URL", http.StatusForbidden)
	s.expect("ListQueues", object{}, "jobs")

	b.navigate(http.StatusOK, chromedp.Navigate("http://127.0.0.1"+r.port+"/?Action=ListQueues"))
	r.want("a list in the address bar", http.StatusOK)
	b.navigate(http.StatusOK, chromedp.Navigate(listed))
	b.script(`await fetch(` + quote(target) + `)`)
	r.want("a request of a listed origin", http.StatusOK)
}

func TestReboundPageCannotReadAQueue(t *testing.T) {
	t.Parallel()
	s := serveAlone(t, testedBinary(), storage(t)...)
	s.create("orders", nil)
	s.send("orders", "card 4111")
	b := newBrowser(t, "")
	b.allow("") // The browser logs each rejection.

	for address, requests := range map[string][]string{
		s.SQS: {
			`"/000000000000/orders?Action=ReceiveMessage"`,
			`"/000000000000/orders?Action=ReceiveMessage", {headers: {"Accept-Language": "", "User-Agent": "curl"}}`,
			`"/000000000000/orders?Action=ReceiveMessage", {method: "POST"}`,
			`"/?Action=ListTopics"`,
		},
		s.Admin: {`"/api/queues"`, `"/api/queues/orders/messages"`, `"/metrics", {headers: {"Accept-Language": "", "User-Agent": "Prometheus"}}`},
	} {
		// Any response makes the tab a page of the site's name and the server's port, as after rebinding.
		run(b, chromedp.Navigate("http://"+strings.Replace(address, "127.0.0.1", siteName, 1)+"/health"))
		for _, request := range requests {
			if got := b.script(`return (await fetch(` + request + `)).status`); got != "403" {
				t.Errorf("fetch(%s) returns %s, want 403", request, got)
			}
		}
	}

	s.expect("ReceiveMessage", object{"QueueUrl": "orders", "WaitTimeSeconds": 5}, "card 4111")
}
