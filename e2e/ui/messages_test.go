package ui

import (
	"fmt"
	"strings"
	"testing"
)

func redrivePolicy(target string) string {
	return `{"maxReceiveCount":1,"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:` + target + `"}`
}

func TestMessages(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("plain", nil)
	s.call("SendMessage", object{
		"QueueUrl": "plain", "MessageBody": `{"order":17,"items":["tea"]}`,
		"MessageAttributes": object{"note": object{"DataType": "String", "StringValue": markup}},
	})
	s.receive("plain", 41400)
	s.send("plain", markup+"\u202e\u009b</pre><script>alert(1)</script>", strings.Repeat("x", 100_000))
	for i := range 23 {
		s.send("plain", fmt.Sprint("filler ", i))
	}
	s.call("SendMessage", object{"QueueUrl": "plain", "MessageBody": "later", "DelaySeconds": 600})

	b := s.browse()
	b.open(200, "/ui/queues/plain/messages")
	for i := 1; i <= 3; i++ {
		b.click(fmt.Sprintf(".row:nth-of-type(%d) summary", i))
	}
	b.see(".message[open]", `{ "order": 17, "items": [ "tea" ] }`)
	b.see(".message[open]", "Message attributes note String "+markup)
	b.see(".message[open]", markup+`\u202e\u009b</pre><script>`)
	b.inspect("messages")
	b.click("[value=Hex]")
	b.see(".message[open] pre", "00000000 7b 22 6f 72")
	b.follow(200, ".row:nth-of-type(3) .more")
	b.await(textOf("pre") + `.length === 100000`)
	b.inspect("message")

	b.follow(200, ".tabs [aria-current]")
	b.follow(200, "[rel=next]")
	b.await(textOf(".preview") + ` === "filler 22 later"`)
	b.fill("#selection", "state", "in_flight", "since", "yesterday")
	b.follow(400, "#selection button")
	b.problem("#selection", "since", "must be an age")
	b.inspect("invalid-search")
	b.fill("#selection", "since", "10m")
	b.follow(200, "#selection button")
	b.see("#messages summary", `in flight {"order":17,"items":["tea"]} received 1× visible in 11 h`)
	b.await(`document.querySelectorAll(".message").length === 1`)
	s.expect("ReceiveMessage", object{"QueueUrl": "plain", "AttributeNames": []string{"All"}}, `"ApproximateReceiveCount":"1"`)

	b.open(200, "/ui/")
	b.submit(200, "create", "name", "ordered", "type", "fifo")
	b.submit(200, "send", "body", "first", "MessageGroupId", "<b>&1", "MessageDeduplicationId", "1")
	s.receive("ordered.fifo", 600)
	b.follow(200, ".tabs [href$=messages]")
	b.submit(200, "send", "body", "second", "MessageGroupId", "<b>&1", "MessageDeduplicationId", "2")
	b.submit(200, "send", "body", "other", "MessageGroupId", "2", "MessageDeduplicationId", "3")
	b.see("[role=status]", "The message was sent")
	b.submit(200, "send", "body", "again", "MessageGroupId", "2", "MessageDeduplicationId", "3")
	b.see("[role=status].warn", "The message was dropped as a duplicate")
	b.see("#blocked tbody", "<b>&1 first in flight visible in")
	b.inspect("blocked")
	b.follow(200, "#blocked tbody a")
	b.await(textOf(".preview") + ` === "first second"`)
	b.follow(200, "#blocked .button")
	b.see("#change", "in flight first The selection has 1 message")
	b.follow(200, "#change button")
	b.see("[role=status]", "Released 1 message.")
	b.await(`!document.getElementById("blocked") && ` + textOf("summary .badge") + ` === "visible visible"`)

	readAnExistingTopic(s, b)
}

// readAnExistingTopic creates a receive-only queue, and looks at what a Topic API client has written.
func readAnExistingTopic(s *server, b *browser) {
	s.create("clicks", nil)
	s.writeToTopic("clicks", "tracker-1", "home page", "origin", markup, "trace", "\xff\x00")

	b.open(200, "/ui/")
	b.await(`[...document.querySelector("#create [name=deadLetterQueue]").list.options].map((o) => o.value).join() === "clicks,ordered.fifo,plain"`)
	b.submit(400, "create", "name", "clikcs@audit", "type", "receive-only")
	b.problem("#create", "name", "There is no topic named clikcs")
	b.inspect("create-receive-only")

	s.create("failed.fifo", object{"FifoQueue": "true"})
	b.submit(200, "create", "name", "clicks@audit", "deadLetterQueue", "arn:aws:sqs:us-east-1:000000000000:failed.fifo")
	b.see("[role=status].warn", "It starts with the topic's old messages")
	b.see("h1", "clicks@audit.fifo FIFO Receive-only")
	b.see("dl", "Dead letters failed.fifo")
	b.await(textOf(".head button") + ` === "Purge queue Delete queue"`)
	b.inspect("receive-only")

	b.follow(200, ".tabs [href$=messages]")
	b.click(".row summary")
	b.see(".message[open]", "Producer tracker-1 Message attributes origin String "+markup+" trace Binary /wA=")
	b.inspect("metadata")
	b.follow(200, ".crumb")
	b.see("tbody th", "clicks@audit.fifo FIFO Receive-only")
	b.inspect("receive-only-list")
}

func TestDeadLetters(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	s.create("missing", nil)
	const letters = 100
	for i := range letters {
		s.send("jobs", fmt.Sprint("job ", i))
	}
	for range letters + 1 { // Each message is received once, and moves at the next attempt.
		s.call("ReceiveMessage", object{"QueueUrl": "jobs", "MaxNumberOfMessages": 10, "VisibilityTimeout": 0})
	}
	b := s.browse()
	b.open(200, "/ui/queues/failed")
	b.see("#live", "Visible 100")
	b.open(200, "/ui/queues/jobs/dead-letters")
	b.follow(200, ".card p a")
	b.see("#messages summary", "job 0 from jobs received 1×")

	b.click("[data-dialog=redrive]")
	b.see("#redrive", "This tries to move the 100 messages waiting")
	b.inspect("redrive")
	s.call("DeleteQueue", object{"QueueUrl": "missing"})
	b.submit(400, "redrive", "destination", "missing")
	b.problem("#redrive", "destination", "The destination does not exist. Choose another queue.")
	b.submit(200, "redrive", "destination", "", "MaxNumberOfMessagesPerSecond", "1")
	b.await(`document.querySelector("progress").value > 0 && document.querySelector("progress").max === 100`)
	b.see("#redriving", "may show messages that have been moved")
	b.click("#updates")
	b.see("#updates", "Paused")
	b.inspect("dead-letters")
	b.follow(200, ".task button")
	b.see(".task .badge", "cancelled")

	// The open page stops listing the messages that a redrive has moved.
	b.see("#messages summary", "from jobs")
	s.call("StartMessageMoveTask", object{"SourceArn": "arn:aws:sqs:us-east-1:000000000000:failed"})
	b.see(".task .badge", "completed cancelled")
	b.see("#messages", "There are no messages")
	b.inspect("redriven")
	s.expect("GetQueueAttributes", object{"QueueUrl": "jobs", "AttributeNames": []string{"All"}}, `"ApproximateNumberOfMessages":"100"`)
}

func TestMessageShowsItsPauses(t *testing.T) {
	t.Parallel()
	s := serveUpgraded(t, storage(t)...)
	s.create("q", nil)
	s.send("q", "invoice")
	_, rest, _ := strings.Cut(s.call("ReceiveMessage", object{"QueueUrl": "q", "WaitTimeSeconds": 5}), `"ReceiptHandle":"`)
	handle, _, _ := strings.Cut(rest, `"`)
	s.call("ChangeMessageVisibility", object{"QueueUrl": "q", "ReceiptHandle": "uncounted:" + handle, "VisibilityTimeout": 600})
	s.receive("q", 600)

	b := s.browse()
	b.open(200, "/ui/queues/q/messages?contains=invoice")
	b.see(".message summary", "received 1× paused 1×")
	b.see(".message dl", "Pause count 1")
	b.inspect("paused")
}
