package ui

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

func (s *server) set(queue string, attributes object) {
	s.t.Helper()
	s.call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": attributes})
}

// has checks parts of a queue's attributes.
func (s *server) has(queue string, parts ...string) {
	s.t.Helper()
	for _, want := range parts {
		s.expect("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, want)
	}
}

func TestSavingAfterBackChangesOnlyWhatWasEdited(t *testing.T) {
	t.Parallel()
	for cached, flag := range map[bool]chromedp.ExecAllocatorOption{
		false: chromedp.Flag("disable-back-forward-cache", true),
		true:  chromedp.Flag("enable-features", "BackForwardCache,CacheControlNoStoreEnterBackForwardCache:level/restore-unless-http-only-cookie-change"),
	} {
		t.Run(fmt.Sprint("cached=", cached), func(t *testing.T) {
			s := serve(t, storage(t)...)
			s.create("q.fifo", object{"FifoQueue": "true"})
			b := newBrowser(t, "http://"+s.Admin, flag)
			noPolls := page.AddScriptToEvaluateOnNewDocumentParams{Source: "setInterval = () => 0"} // A page that has polled is not cached.
			if _, err := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, noPolls); err != nil {
				t.Fatal(err)
			}
			b.open(200, "/ui/queues/q.fifo")
			b.click("h1") // The browser asks before it leaves only after a gesture.
			b.script(`addEventListener("pageshow", (event) => { sessionStorage.cached = event.persisted; }, {capture: true})`)
			b.fill("#attributes", "DelaySeconds", "77") // The user abandons this edit.
			b.follow(200, ".tabs [href$=partitions]")
			s.set("q.fifo", object{"KmsMasterKeyId": "key", "ContentBasedDeduplication": "true"})

			b.script(`setTimeout(() => history.back())`)
			b.await(`document.readyState === "complete" && document.querySelector("[name='was.KmsMasterKeyId']").value === "key"`)
			if got := b.script(`return sessionStorage.cached === "true"`); got != fmt.Sprint(cached) {
				t.Errorf("the page came from the cache: %s, want %v", got, cached)
			}
			b.fill("#attributes", "VisibilityTimeout", "45")
			b.follow(200, "#attributes button")
			s.has("q.fifo", `"VisibilityTimeout":"45"`, `"KmsMasterKeyId":"key"`, `"ContentBasedDeduplication":"true"`, `"DelaySeconds":"0"`)
		})
	}
}

func TestBackKeepsUnsentInput(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	b := newBrowser(t, "http://"+s.Admin, chromedp.Flag("disable-back-forward-cache", true))
	b.open(200, "/ui/queues/q")
	b.fill("#send", "body", "draft")
	b.fill("#tags .inline", "key", "team")
	b.follow(200, ".tabs [href$=partitions]")

	b.script(`setTimeout(() => history.back())`)
	b.await(`document.querySelector("#send [name=body]")?.value === "draft"`)
	b.holds("#tags .inline", "key", "team")

	// Input that was submitted does not come back.
	b.open(200, "/ui/")
	b.submit(200, "create", "name", "second")
	b.script(`setTimeout(() => history.back())`)
	b.await(`document.readyState === "complete" && document.querySelector("#create")`)
	b.holds("#create", "name", "")
}

func TestFormsKeepEachOthersInput(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("first", nil)
	s.create("second", nil)
	s.create("q", object{"RedrivePolicy": redrivePolicy("first")})
	b := s.browse()
	b.open(200, "/ui/queues/q")
	b.fill("#send", "body", "a secret\ndraft")
	b.fill("#attributes", "VisibilityTimeout", "99999", "DelaySeconds", "1,5", "maxReceiveCount", "7", "KmsDataKeyReusePeriodSeconds", "600")
	b.fill("#tags .inline", "key", " team ", "value", "shop")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "VisibilityTimeout", "from 0 to 43,200.")
	b.problem("#attributes", "DelaySeconds", "from 0 to 900.")
	b.problem("#attributes", "KmsDataKeyReusePeriodSeconds", "needs a KmsMasterKeyId")
	b.see("#tags", "Not submitted yet.")
	b.inspect("problems")

	b.follow(200, "#tags .inline button")
	b.see("[role=status]", "The tag was saved.")
	s.expect("ListQueueTags", object{"QueueUrl": "q"}, `{"team":"shop"}`)
	b.holds("#attributes", "VisibilityTimeout", "99999")
	b.holds("#send", "body", "a secret\ndraft")
	b.await(`!JSON.stringify([localStorage, sessionStorage, location.href, history.state]).includes("secret")`)
	b.inspect("drafts")

	// Somebody else changes an edited field, and the other half of the redrive policy.
	s.set("q", object{"VisibilityTimeout": "50", "RedrivePolicy": redrivePolicy("second")})
	b.script(`const field = document.getElementById("KmsDataKeyReusePeriodSeconds"); field.value = field.defaultValue`)
	b.fill("#attributes", "VisibilityTimeout", "60", "DelaySeconds", "0", "MessageRetentionPeriod", "1,209,600")
	b.see("#MessageRetentionPeriod + small", "seconds (14 d)")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "VisibilityTimeout", "changed to “50”")
	b.click("#attributes .consent input")
	b.follow(200, "#attributes button")
	s.has("q", `"VisibilityTimeout":"60"`, `"MessageRetentionPeriod":"1209600"`, `:second\",\"maxReceiveCount\":7`)

	// A reload does not repeat an action whose response has carried drafts.
	b.fill("#tags .inline", "key", "next")
	b.submit(200, "send")
	b.holds("#tags .inline", "key", "next")
	b.navigate(200, chromedp.Reload())
	s.has("q", `"ApproximateNumberOfMessages":"1"`)

	// The input also survives the queue.
	b.fill("#send", "body", "a secret draft")
	s.call("DeleteQueue", object{"QueueUrl": "q"})
	b.see("#updates", "Offline")
	b.submit(404, "send")
	b.see("#failure", "a secret draft")
	b.inspect("unsaved")
}

func TestFormSurvivesARestart(t *testing.T) {
	t.Parallel()
	data := storage(t)
	s := serve(t, data...)
	s.create("q", nil)
	var current atomic.Pointer[server]
	current.Store(s)
	b := newBrowser(t, "http://127.0.0.1"+listen(t, forwardTo(&current)))
	b.allow("502")
	b.open(200, "/ui/queues/q")
	b.click("[data-dialog=send]")
	b.fill("#send", "body", "typed before")

	s.kill()
	b.click("#send .primary")
	b.see("#send", "Nothing was changed, because the gateway is down")
	b.inspect("unsent")
	s = serve(t, data...)
	current.Store(s)
	b.submit(200, "send")
	s.expect("ReceiveMessage", object{"QueueUrl": "q", "WaitTimeSeconds": 5}, "typed before")
}

// forwardTo gives the admin ports of successive servers one address.
func forwardTo(current *atomic.Pointer[server]) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", current.Load().Admin },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
}

func TestAnotherTabChangesTheSession(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef-token"
	s := serve(t, append(storage(t), "--admin-token="+token)...)
	s.create("q", nil)
	b := s.browse()
	b.open(401, "/ui/queues/q")
	b.fill("form", "token", token)
	b.follow(200, "form button")

	// These requests share the page's cookies, as those of another tab do.
	signIn := `await fetch("./sign-in", {method: "POST", body: new URLSearchParams({token: "` + token + `"})})`
	b.click("[data-dialog=send]")
	b.fill("#send", "body", "kept")
	b.script(`await fetch("./health", {method: "POST", body: new URLSearchParams(new FormData(document.querySelector("header form")))})`)
	b.see("#updates", "Offline")
	b.click("#send .primary")
	b.see("#send", "you are signed out")
	b.script(signIn + `; dispatchEvent(new Event("focus"))`)
	b.await(`!document.querySelector(".unsent")`)
	b.see("#updates", "Live")
	b.submit(200, "send")
	s.expect("ReceiveMessage", object{"QueueUrl": "q", "WaitTimeSeconds": 5}, "kept")

	b.script(signIn)
	b.follow(401, "header form button")
	b.open(401, "/ui/")
}

func TestTypedAttributesAndEditedSubscription(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.sns("CreateTopic", "Name", "events")
	s.create("large", nil)
	s.create("failed", nil)
	b := s.browse()
	b.open(200, "/ui/topics")
	b.submit(400, "create-topic", "name", "two words")
	b.problem("#create-topic", "name", "Use 1 to 256 letters")

	b.open(200, "/ui/topics/events")
	b.submit(200, "subscribe", "queue", "large", "FilterPolicy", `{"a":{"b":["c"]}}`, "FilterPolicyScope", "MessageBody")
	b.submit(400, "subscribe", "queue", "large")
	b.problem("#subscribe", "queue", "already subscribed")
	b.click("#subscribe [data-close]")
	b.click("[data-dialog=edit]")
	b.holds("#edit", "FilterPolicyScope", "MessageBody")
	b.submit(400, "edit", "FilterPolicyScope", "MessageAttributes", "deadLetterQueue", "missing")
	b.problem("#edit", "FilterPolicy", "nested")
	b.problem("#edit", "deadLetterQueue", "There is no queue named missing.")
	b.inspect("edit-subscription")
	b.submit(200, "edit", "FilterPolicy", `{"amount":[{"numeric":[">",100]}]}`, "RawMessageDelivery", "true", "deadLetterQueue", "failed")
	b.see("tbody th", `large raw Filter on the attributes: {"amount":[{"numeric":[">",100]}]} Dead-letter queue: failed`)

	b.submit(400, "publish", "body", "order", "attributes", "tag=a\ntag=b", "MessageGroupId", "a b")
	b.problem("#publish", "attributes", "is repeated")
	b.problem("#publish", "MessageGroupId", "without spaces")
	b.inspect("publish")
	b.submit(200, "publish", "attributes", "amount:Number=500\nkey:Binary=AQID\npad= x  ", "MessageGroupId", "")
	got := s.call("ReceiveMessage", object{"QueueUrl": "large", "MessageAttributeNames": []string{"All"}, "WaitTimeSeconds": 10})
	for _, want := range []string{`"Body":"order"`, `"DataType":"Number"`, `"BinaryValue":"AQID"`, `"StringValue":" x  "`} {
		if !strings.Contains(got, want) {
			t.Errorf("received %s, want %s", got, want)
		}
	}

	b.click("[data-dialog=edit]")
	b.submit(200, "edit", "FilterPolicy", "", "deadLetterQueue", "")
	b.see("[role=status]", "The subscription was saved.")
	b.await(`/large raw (Owner: \w+ )?arn:/.test(` + textOf("tbody th") + `)`) // Only a cluster has owners.
}
