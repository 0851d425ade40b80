package ui

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
)

func TestPreviewsNameTheConsequences(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed.fifo", object{"FifoQueue": "true"})
	b := s.browse()
	b.open(200, "/ui/")
	b.submit(200, "create", "name", "q", "type", "fifo", "deadLetterQueue", "failed", "maxReceiveCount", "1")
	for i := range 5 {
		s.call("SendMessage", object{"QueueUrl": "q.fifo", "MessageBody": fmt.Sprint("job ", i), "MessageGroupId": fmt.Sprint(i), "MessageDeduplicationId": fmt.Sprint(i)})
	}
	s.receive("q.fifo", 600)
	s.receive("q.fifo", 600)

	b.follow(200, ".tabs [href$=messages]")
	b.see("#blocked", "in flight")
	b.search("contains", "job")
	b.await(`!document.getElementById("blocked")`)
	b.follow(200, ".bar [href*='/release?']")
	b.see("#change", "2 of the 5 messages will become dead letters in failed.fifo")
	b.see("#change button", "Release 2 messages")
	b.inspect("release")
	b.follow(200, "#change .buttons a")
	b.follow(200, ".bar [href*='/delete?']")
	b.see("#change", "Skipping 2 of the 5 messages: in flight.")
	b.see("#change button", "Delete 3 messages")
	b.follow(200, "#change button")
	b.see("[role=status]", "Deleted 3 messages.")

	for _, repeated := range []bool{false, true} {
		b.open(200, "/ui/queues/q.fifo/replay")
		b.see("#selection", "Arrived since")
		b.search("since", "2020-01-05 04:00:00 UTC")
		b.follow(200, ".bar [href*='messages/replay?']")
		b.see("#change", "not by their deletion")
		if got := b.text("#change"); strings.Contains(got, "are sent once more") != repeated {
			t.Errorf("the preview shows %q, want a warning of a repetition: %v", got, repeated)
		}
		b.inspect("replay-confirm")
		b.follow(200, "#change button")
		b.see(".task:first-child", "completed Sent 3 messages")
	}
}

func TestShorterRetentionNeedsConsent(t *testing.T) {
	t.Parallel()
	data := storage(t)
	s := serve(t, append(data, "--topicd-clock-offset=-10m")...)
	s.create("q", nil)
	s.send("q", "old 1", "old 2")
	s.kill()
	s = serve(t, data...)
	s.send("q", "new")

	b := s.browse()
	b.open(200, "/ui/queues/q")
	b.fill("#attributes", "MessageRetentionPeriod", "300")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "MessageRetentionPeriod", "2 messages will expire at once")
	b.inspect("expiry")
	s.has("q", `"MessageRetentionPeriod":"345600"`)
	b.click("[name=expire]")
	b.follow(200, "#attributes button")
	s.has("q", `"MessageRetentionPeriod":"300"`)

	s.set("q", object{"MessageRetentionPeriod": "345600"})
	b.click("[data-dialog=purge]")
	b.see("#purge", "until 1 h after their arrival")
}

func TestListsAreCurrent(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	b := s.browse()
	b.open(200, "/ui/queues/failed/dead-letters")
	b.see("#messages", "There are no messages")
	s.send("jobs", "job 1", "job 2")
	s.fail("jobs")
	b.see("#messages", "job 1")

	s.set("jobs", object{"RedrivePolicy": ""})
	b.follow(200, "#listed a")
	b.inspect("orphaned-dead-letters")
	b.click(".message summary")
	b.follow(200, ".message dd a")
	b.follow(200, ".single [href*='/delete?']")
	b.follow(200, "#change button")
	b.see(".tabs [aria-current]", "Dead letters")
	b.follow(200, ".card [href*='/redrive?']")
	b.follow(200, "#change button")
	b.see("[role=status]", "Moved 1 message.")

	s.fill("jobs", 1500)
	b.open(200, "/ui/queues/jobs/messages?contains=ord-")
	b.see("#messages", "No message matches. The search is case-sensitive.")
	b.await(textOf("#messages .buttons") + ` === ""`)
	b.search("contains", ".95", "filter", `{"total":[10.95,11.95]}`)
	b.await(`document.querySelector("[rel=next]")`)
	b.follow(200, "[rel=next]")
	b.see("#matched", "34 messages matched.")
	b.follow(200, ".bar [href*='/delete?']")
	b.see("#change button", "Delete 34 messages")
	b.follow(200, "#change button")
	b.see("#matched", "0 messages matched.")

	s.set("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	s.call("DeleteQueue", object{"QueueUrl": "failed"})
	b.open(200, "/ui/")
	b.see("tbody", "failed does not exist")
	b.inspect("missing-dead-letter-queue")
}

func TestTopicAPIMessages(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, _ = w.Write([]byte(`{"packed":true}`)) // A buffer cannot fail.
	_ = w.Close()
	s.writeEncoded("q", "gzip", codecGzip, compressed.String())
	s.writeToTopic("q", "binary", "\xff\x00\x01")
	s.writeToTopic("q", "large", strings.Repeat("word ", 600_000)+"needle")

	b := s.browse()
	b.open(200, "/ui/queues/q/messages")
	for i := 1; i <= 3; i++ {
		b.click(fmt.Sprintf(".row:nth-of-type(%d) summary", i))
	}
	b.see(".row:nth-of-type(1)", `{ "packed": true }`)
	b.see(".row:nth-of-type(1)", "encoding gzip")
	b.see(".row:nth-of-type(2)", "00000000 ff 00 01")
	b.see(".row:nth-of-type(3)", "Showing the first 4 KiB of 2.9 MiB.")
	b.inspect("topic-api-messages")
	b.search("contains", "needle")
	b.see(".message[open]", "The match comes later.")
	b.follow(200, ".message .more")
	b.see(".single .faint", "Showing the first 1 MiB of 2.9 MiB.")
}
