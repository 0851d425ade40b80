package ui

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// enter presses Enter in a field, which submits its form.
func (b *browser) enter(status int64, field string) {
	b.t.Helper()
	b.script(`const field = document.querySelector(` + quote(field) + `); field.closest("details")?.setAttribute("open", ""); field.focus()`)
	b.navigate(status, chromedp.KeyEvent(kb.Enter))
}

func TestRepeatedEnterGivesNoConsent(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	b := s.browse()
	b.open(200, "/ui/queues/q")
	s.set("q", object{"VisibilityTimeout": "600"})
	s.call("TagQueue", object{"QueueUrl": "q", "Tags": object{"env": "prod"}})

	b.fill("#tags .inline", "key", "env", "value", "dev")
	b.fill("#attributes", "VisibilityTimeout", "20")
	b.enter(400, "#tags .inline [name=value]")
	b.navigate(400, chromedp.KeyEvent(kb.Enter))
	s.expect("ListQueueTags", object{"QueueUrl": "q"}, `"env":"prod"`)
	b.inspect("replace-tag")

	b.click("#tags .consent input")
	b.enter(400, "#VisibilityTimeout")
	b.navigate(400, chromedp.KeyEvent(kb.Enter))
	s.has("q", `"VisibilityTimeout":"600"`)

	// A consent covers only the value that the question has named.
	b.click("#attributes .consent input")
	s.set("q", object{"VisibilityTimeout": "700"})
	b.follow(400, "#attributes button")
	b.problem("#attributes", "VisibilityTimeout", "“700”")
	b.inspect("replace-attribute")

	// The value with which the page was loaded replaces that value too.
	b.fill("#attributes", "VisibilityTimeout", "30")
	b.follow(400, "#attributes button")
	b.holds("#attributes", "VisibilityTimeout", "30")

	// Each form keeps the ticked consents of the other.
	b.click("#attributes .consent input")
	b.follow(200, "#tags .inline button")
	s.expect("ListQueueTags", object{"QueueUrl": "q"}, `"env":"dev"`)
	b.follow(200, "#attributes button")
	s.has("q", `"VisibilityTimeout":"30"`)
}

func TestRepeatedEnterSubmitsNoDialog(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.sns("CreateTopic", "Name", "events")
	s.sns("Subscribe", "TopicArn", "arn:aws:sns:us-east-1:000000000000:events", "Protocol", "sqs", "Endpoint", "arn:aws:sqs:us-east-1:000000000000:q")
	b := s.browse()
	b.open(200, "/ui/topics/events")
	b.script(`addEventListener("submit", () => { window.submitted = true; }, {capture: true})`)
	b.click("[data-dialog=delete-topic]")
	b.fill("#delete-topic", "confirm", "events")
	run(b, chromedp.KeyEvent(kb.Escape))

	for _, dialog := range []string{"unsubscribe", "delete-topic"} {
		b.script(`document.querySelector("[data-dialog=` + dialog + `]").focus()`)
		run(b, chromedp.KeyEvent(kb.Enter+kb.Enter))
		if b.script(`return !window.submitted && document.getElementById("`+dialog+`").open`) != "true" {
			t.Fatalf("Enter twice has not left the dialog %s open and unsubmitted", dialog)
		}
		run(b, chromedp.KeyEvent(kb.Escape))
	}
}

func TestCancelResetsItsDialog(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("q", object{"RedrivePolicy": redrivePolicy("failed")})
	s.sns("CreateTopic", "Name", "events")
	s.sns("Subscribe", "TopicArn", "arn:aws:sns:us-east-1:000000000000:events", "Protocol", "sqs", "Endpoint", "arn:aws:sqs:us-east-1:000000000000:q")
	b := s.browse()
	for _, path := range []string{"/ui/queues/failed/dead-letters", "/ui/", "/ui/topics", "/ui/topics/events"} {
		b.open(200, path)
		for name := range strings.FieldsSeq(b.script(`return [...document.querySelectorAll("dialog")].map((e) => e.id).join(" ")`)) {
			contents := func() string {
				b.click("[data-dialog=" + name + "]")
				b.awaitWarnings()
				return b.script(`const form = document.querySelector("#` + name + ` form");
					return JSON.stringify([[...new FormData(form)], form.querySelectorAll("[aria-invalid], .problem, [role=alert]").length])`)
			}
			want := contents()

			for _, rejected := range []bool{false, true} {
				b.script(`for (const field of document.querySelectorAll("#` + name + ` label [name]:not([readonly])")) field.value = field.options ? field.lastElementChild.value : "x y"`)
				if rejected {
					b.provokeRejection(name)
				}
				b.click("#" + name + " [data-close]")
				if got := contents(); got != want {
					t.Errorf("after Cancel, %s (rejected: %v) has\n%s\nwant\n%s", name, rejected, got, want)
				}
			}
			b.click("#" + name + " [data-close]")
		}
	}
	if asked := b.questions.Load(); asked != 0 {
		t.Errorf("the browser has asked %d times, although all input was cancelled", asked)
	}
}

func TestEarlierValueIsSavedAfterALostResponse(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", object{"VisibilityTimeout": "41"})
	var current atomic.Pointer[server]
	current.Store(s)
	b := browseWithHeldPost(t, &current, 1, func() bool { return false })
	b.open(200, "/ui/queues/q")
	b.fill("#attributes", "VisibilityTimeout", "42")
	b.click("#attributes button")
	b.see("#attributes", "the outcome of the last request is unknown")
	s.has("q", `"VisibilityTimeout":"42"`)

	b.fill("#attributes", "VisibilityTimeout", "41")
	b.follow(200, "#attributes button")
	s.has("q", `"VisibilityTimeout":"41"`)
}

func TestTopicRetentionAsksForEachQueue(t *testing.T) {
	t.Parallel()
	data := storage(t)
	s := serve(t, append(data, "--topicd-clock-offset=-10m")...)
	s.create("ev", nil)
	s.create("ev@live", object{"MessageRetentionPeriod": "60"})
	s.send("ev", "a", "b", "c")
	s.call("PurgeQueue", object{"QueueUrl": "ev"})
	s.kill()
	s = serve(t, data...)

	b := s.browse()
	b.open(200, "/ui/queues/ev@live")
	b.fill("#attributes", "YdbTopicRetentionSeconds", "5")
	b.follow(400, "#attributes button")
	b.see("#YdbTopicRetentionSeconds-meaning", "all queues of the topic")
	b.problem("#attributes", "YdbTopicRetentionSeconds", "The queue ev has the same topic. 3 messages can be replayed now")
	b.inspect("shared-retention")
	b.click("[name=erase]")
	b.follow(200, "#attributes button")
}
