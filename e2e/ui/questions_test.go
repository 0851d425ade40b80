package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func TestBrowserAsksOnlyIfInputWouldBeLost(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.sns("CreateTopic", "Name", "events")
	for _, queue := range []string{"a", "b"} {
		s.create(queue, nil)
		s.sns("Subscribe", "TopicArn", "arn:aws:sns:us-east-1:000000000000:events", "Protocol", "sqs", "Endpoint", "arn:aws:sqs:us-east-1:000000000000:"+queue)
	}
	const editFirst, editSecond = "tbody tr:first-child [data-dialog=edit]", "tbody tr:last-child [data-dialog=edit]"
	b := s.browse()
	b.open(200, "/ui/")
	b.submit(400, "create", "name", "two words")
	b.click("#create [data-close]")
	b.click("[data-dialog=create]")
	b.fill("#create", "name", "abandoned")
	b.click("#create [data-close]")

	b.open(200, "/ui/queues/a")
	b.fill("#tags .inline", "key", " ")
	b.follow(400, "#tags .inline button")
	b.fill("#tags .inline", "key", "")

	b.open(200, "/ui/topics/events")
	b.click(editFirst)
	b.navigate(200, chromedp.Reload())
	if asked := b.questions.Load(); asked != 0 {
		t.Errorf("the browser has asked %d times, although no input was left", asked)
	}

	// Escape keeps the input, which also survives another form.
	const filter = `{"kind":["a"]}`
	b.click(editFirst)
	b.fill("#edit", "FilterPolicy", filter)
	run(b, chromedp.KeyEvent(kb.Escape))
	b.staysAfter(func() { b.click(editSecond) })
	b.submit(200, "publish", "body", "hello")
	b.click(editFirst)
	b.holds("#edit", "FilterPolicy", filter)
	b.submit(200, "edit")
	b.see("tbody tr:first-child", filter)
}

func TestOnePageAsksAllQuestionsOfASave(t *testing.T) {
	t.Parallel()
	data := storage(t)
	s := serve(t, append(data, "--topicd-clock-offset=-10m")...)
	s.create("q", object{"YdbMaxActivePartitions": "2"})
	s.send("q", "deleted")
	s.call("PurgeQueue", object{"QueueUrl": "q"})
	s.send("q", "old")
	s.kill()
	s = serve(t, data...)

	b := s.browse()
	b.open(200, "/ui/queues/q")
	s.call("TagQueue", object{"QueueUrl": "q", "Tags": object{"env": "prod"}})
	b.fill("#tags .inline", "key", "env", "value", "dev")
	b.follow(400, "#tags .inline button")
	b.see("#tags", "Meanwhile, the tag env was set to “prod”.")
	b.click("#tags .consent input")
	b.follow(200, "#tags .inline button")
	s.expect("ListQueueTags", object{"QueueUrl": "q"}, `"env":"dev"`)

	b.fill("#attributes", "MessageRetentionPeriod", "60", "YdbTopicRetentionSeconds", "1", "YdbMinActivePartitions", "3")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "MessageRetentionPeriod", "1 message will expire")
	b.problem("#attributes", "YdbTopicRetentionSeconds", "1 message can be replayed now")
	b.problem("#attributes", "YdbMinActivePartitions", "Partitions never merge")
	b.click("[name=expire]")
	b.click("[name=erase]")
	b.follow(400, "#attributes button")
	b.inspect("questions")
	b.click("[name=raise]")
	b.follow(200, "#attributes button")
	s.has("q", `"MessageRetentionPeriod":"60"`)
	b.holds("#attributes", "YdbTopicRetentionSeconds", "1")
	b.holds("#attributes", "YdbMaxActivePartitions", "3")
}
