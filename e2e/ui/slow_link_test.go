package ui

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const slowLinkDelay = 3 * time.Second

// formsByPage names the action of each form. Each group of pages has its own browser.
var formsByPage = []map[string][]string{
	{"/ui/queues/q": {"attributes", "tag", "untag", "send", "purge", "delete"}},
	{"/ui/topics/events": {"policy", "publish", "subscribe", "edit", "unsubscribe", "delete-topic"}, "/ui/topics": {"create-topic"}},
	{
		"/ui/": {"create"}, "/ui/health": {"sign-out"}, "/ui/queues/failed/dead-letters": {"redrive", "cancel"},
		"/ui/queues/q/messages/delete": {"change"}, "/ui/queues/q/messages/replay": {"replay"}, "/ui/queues/q/replay": {"cancel-replay"},
	},
}

// badFields has a field and a value for which the gateway rejects each form. It never rejects a sign-out.
var badFields = map[string][2]string{
	"attributes": {"KmsDataKeyReusePeriodSeconds", "1"}, "tag": {"key", " "}, "untag": {"key", "%"}, "send": {"attributes", "a"},
	"purge": {"confirm", "x"}, "delete": {"confirm", "x"}, "policy": {"Policy", "{"}, "publish": {"attributes", "a"},
	"subscribe": {"FilterPolicy", "{"}, "edit": {"FilterPolicy", "{"}, "unsubscribe": {"subscription", "x"},
	"delete-topic": {"confirm", "x"}, "create-topic": {"name", "a b"}, "create": {"name", "a b"},
	"redrive": {"MaxNumberOfMessagesPerSecond", "x"}, "cancel": {"task", "x"},
	"change": {"positions", "x"}, "replay": {"rate", "x"}, "cancel-replay": {"task", "x"},
}

func TestSlowLinkCoversEachForm(t *testing.T) {
	var covered []string
	for _, pages := range formsByPage {
		for _, names := range pages {
			covered = append(covered, names...)
		}
	}

	pages, _ := filepath.Glob("../../gateway/console/templates/*.html") // The patterns are valid.
	shared, _ := filepath.Glob("../../gateway/console/templates/*/*.html")
	var found []string
	for _, file := range append(pages, shared...) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`template "(?:action|dialog)" list \S+ "([^"]+)"`).FindAllSubmatch(text, -1) {
			found = append(found, string(match[1]))
		}
	}

	slices.Sort(covered)
	slices.Sort(found)
	if found = slices.Compact(found); !slices.Equal(covered, found) {
		t.Errorf("formsByPage has %q, but the templates have %q", covered, found)
	}
}

// slowLink delays every request from the click on a form until its response. Instead of passing a form on, it reports
// the fields, and fails once the test has finished its own steps.
type slowLink struct {
	slow    atomic.Bool
	posted  chan string
	release chan struct{}
}

func (l *slowLink) admit(r *http.Request) bool {
	if !l.slow.Load() {
		return true
	}
	select {
	case <-time.After(slowLinkDelay):
	case <-r.Context().Done():
	}
	if r.Method != http.MethodPost {
		return true
	}

	body, _ := io.ReadAll(r.Body) // The test compares it.
	l.posted <- string(body)
	select {
	case <-l.release:
	case <-r.Context().Done():
	}
	return false
}

func TestEachFormSendsWhatItHeldAndShowsItsError(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef-token"
	s := serve(t, append(storage(t), "--admin-token="+token)...)
	s.create("failed", nil)
	s.create("q", object{"RedrivePolicy": redrivePolicy("failed")})
	s.create("other", nil)
	s.call("TagQueue", object{"QueueUrl": "q", "Tags": object{"team": "shop"}})
	s.sns("CreateTopic", "Name", "events")
	s.sns("Subscribe", "TopicArn", "arn:aws:sns:us-east-1:000000000000:events", "Protocol", "sqs", "Endpoint", "arn:aws:sqs:us-east-1:000000000000:q")
	s.fill("q", 1000)
	s.call("PurgeQueue", object{"QueueUrl": "q"})
	s.send("q", "pending")

	// A redrive and a replay must run, so that their pages offer Cancel. They outlast the suite's timeout, because the
	// subtests can wait for all other tests.
	s.fill("failed", 1000)
	s.call("StartMessageMoveTask", object{
		"SourceArn": "arn:aws:sqs:us-east-1:000000000000:failed", "DestinationArn": "arn:aws:sqs:us-east-1:000000000000:other", "MaxNumberOfMessagesPerSecond": 1,
	})
	replay, err := http.NewRequest(http.MethodPost, "http://"+s.Admin+"/api/queues/q/replays?all=true&rate=1&to=other", nil)
	if err != nil {
		t.Fatal(err)
	}
	replay.Header.Set("Authorization", "Bearer "+token)
	s.do(replay)

	for _, pages := range formsByPage {
		for device, width := range map[string]int64{"desktop": 1280, "phone": 390} {
			t.Run(device, func(t *testing.T) {
				t.Parallel()
				link := &slowLink{posted: make(chan string, 10), release: make(chan struct{})}
				b := (&server{t: t, Admin: s.Admin}).browseThroughProxy(link.admit)
				b.allow("502")
				b.emulate(width, "light")
				b.open(401, "/ui/")
				b.fill("form", "token", token)
				b.follow(200, "form button")
				for path, names := range pages {
					for _, name := range names {
						b.open(200, path)
						b.provokeRejection(name)
						b.screenshotViewport("rejected-" + name + "-" + device)
						b.meddleWhileSaving(link, name)
					}
				}
			})
		}
	}
}

// provokeRejection submits a form with a bad field.
func (b *browser) provokeRejection(name string) {
	b.t.Helper()
	if name == "sign-out" {
		return
	}
	form, submit := b.prepare(name)
	b.fill(form, badFields[name][0], badFields[name][1])
	b.follow(400, submit)
}

// prepare opens a form, and fills in its required fields. It returns the selectors of the form and of its button.
func (b *browser) prepare(name string) (form, submit string) {
	b.t.Helper()
	form = `form:has([name=do][value="` + name + `"])`
	submit = form + " button:not([type=button])"
	b.await(`document.querySelector(` + quote(submit) + `)`)
	b.script(`window.form = document.querySelector(` + quote(form) + `);
		if (!form.closest("dialog[open]")) document.querySelector("[data-dialog=` + name + `]")?.click();
		for (const group of form.querySelectorAll("details")) group.open = true;
		for (const field of form.querySelectorAll(":required")) field.value = "1"`)
	b.awaitWarnings()
	return form, submit
}

// meddleWhileSaving submits a form, and types, clicks and cancels until it fails. Nothing of that may have an effect.
func (b *browser) meddleWhileSaving(link *slowLink, name string) {
	b.t.Helper()
	form, submit := b.prepare(name)
	const input = `return JSON.stringify([location.href, [...document.querySelectorAll("dialog[open], input:not([type=hidden]), textarea, select")].map((e) => e.value ?? e.id)])`
	before := b.script(input)
	held, _ := url.ParseQuery(b.script(`return new URLSearchParams(new FormData(form))`)) // The browser has encoded it.

	link.slow.Store(true)
	b.click(submit)
	b.await(`getComputedStyle(document.querySelector(` + quote(form) + `), "::after").content.includes("Saving")`)
	b.stays.Store(true)
	b.script(`form.querySelector("input:not([type=hidden]), textarea")?.focus()`)
	run(b, chromedp.KeyEvent("9"+kb.Enter+kb.Escape+kb.Escape))
	if b.script(`return !!form.querySelector("[data-close]")`) == "true" {
		b.click(form + " [data-close]")
	}
	b.click(submit)
	b.await(`!document.querySelector(":is(button, input, select, textarea):enabled")`)
	b.screenshot("saving-" + name)

	select {
	case body := <-link.posted:
		sent, _ := url.ParseQuery(body) // The comparison shows a damaged body.
		sent.Del("drafts")
		if sent.Encode() != held.Encode() {
			b.t.Errorf("%s has sent %v, want %v", name, sent, held)
		}
	case <-time.After(patience):
		b.t.Fatalf("%s was not sent", name)
	}
	link.slow.Store(false)
	b.stays.Store(false)
	link.release <- struct{}{}

	b.await(`document.activeElement.matches(".unsent") && document.querySelector(` + quote(submit+":enabled") + `)`)
	if after := b.script(input); after != before || len(link.posted) > 0 {
		b.t.Errorf("%s was sent %d more times, and the input is %s, want %s", name, len(link.posted), after, before)
	}
	b.seeProblemInView()
	if note := b.text(".unsent:focus"); !strings.Contains(note, "outcome of the last request is unknown") {
		b.t.Errorf("%s has failed with %q", name, note)
	}
	if old := b.text(":is(dialog, .card):has(.unsent) :is([role=alert]:not(.unsent), .problem)"); old != "" {
		b.t.Errorf("%s still shows the earlier error %q", name, old)
	}
	run(b, chromedp.KeyEvent(kb.Escape))
}
