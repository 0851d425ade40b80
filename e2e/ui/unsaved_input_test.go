package ui

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// staysAfter runs a step that would leave the page, and declines the browser's question.
func (b *browser) staysAfter(step func()) {
	b.t.Helper()
	asked := b.questions.Load()
	b.stays.Store(true)
	defer b.stays.Store(false)

	step()
	for began, tick := time.Now(), time.Tick(20*time.Millisecond); b.questions.Load() == asked; <-tick {
		if time.Since(began) > patience {
			b.t.Fatal("the browser has not asked before it leaves the page")
		}
	}
}

func TestLeavingInputNeedsConsent(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.sns("CreateTopic", "Name", "events")
	b := s.browse()
	b.open(200, "/ui/queues/q/messages")
	b.search("contains", "x")
	b.follow(200, ".tabs a")
	b.fill("#attributes", "DelaySeconds", "5")
	b.follow(200, "#attributes button")
	if asked := b.questions.Load(); asked != 0 {
		t.Errorf("the browser has asked %d times, although all input was submitted", asked)
	}

	b.fill("#attributes", "DelaySeconds", "901")
	b.staysAfter(func() { b.click(".tabs [href$=messages]") })
	b.follow(400, "#attributes button")
	b.staysAfter(func() { b.script(`setTimeout(() => history.back())`) })
	b.holds("#attributes", "DelaySeconds", "901")

	s.call("DeleteQueue", object{"QueueUrl": "q"})
	b.see("#alerts", "What this page shows was deleted")
	b.fill("#tags .inline", "key", "team")
	b.follow(404, "#tags .inline button")
	b.see("#failure", "DelaySeconds: 901")
	b.staysAfter(func() { b.click("#failure .button") })

	b.open(200, "/ui/topics/events")
	b.fill("#policy", "Policy", "{")
	b.staysAfter(func() { b.click(".crumb") })
	b.holds("#policy", "Policy", "{")
}

func TestInputSurvivesABrokenPost(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	var broken atomic.Bool
	b := s.browseThroughProxy(func(r *http.Request) bool {
		if r.Method == http.MethodPost && broken.Load() {
			panic(http.ErrAbortHandler)
		}
		return true
	})
	b.allow("net::ERR_")
	b.allow("Failed to fetch")
	b.open(200, "/ui/queues/q")
	b.fill("#attributes", "DelaySeconds", "5")
	broken.Store(true)
	b.click("#attributes button")
	b.see("#attributes", "the outcome of the last request is unknown")

	broken.Store(false)
	b.follow(200, "#attributes button")
	s.has("q", `"DelaySeconds":"5"`)

	b.allow("the server responded with a status of")
	b.fill("#tags .inline", "key", "team")
	b.script(`document.querySelector("#tags .inline").append(Object.assign(document.createElement("input"), {type: "hidden", name: "large", value: "x".repeat(6_400_000)}))`)
	b.click("#tags .inline button")
	b.see("#tags .unsent", "request")
	b.holds("#tags .inline", "key", "team")
}
