package ui

import (
	"strings"
	"sync/atomic"
	"testing"
)

func TestRefusedStepSaysWhy(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	for range 240 {
		var entries []object
		for i, id := range strings.Split("0123456789", "") {
			entries = append(entries, object{"Id": id, "MessageBody": []string{"acme", "other"}[i%2]})
		}
		s.call("SendMessageBatch", object{"QueueUrl": "q", "Entries": entries})
	}
	b := s.browse()
	b.open(200, "/ui/queues/q/messages/delete?contains=acme")
	b.see("#change", "a replay may need the same search conditions")
	b.click("#change button.danger")
	b.see(".note[role=status]", "Deleted 1,200 messages.")

	b.allow("400")
	b.open(200, "/ui/queues/q/messages/replay?since=10m")
	b.see("#more", "add the search conditions by which they were deleted")
	b.seeProblemInView()
	b.await(`!document.querySelector("#change button")`)
	b.inspect("refused-step")
	b.see("#way-back", "Back")

	b.open(200, "/ui/queues/q/messages/replay?since=10m&contains=acme")
	b.see("#change button", "Replay 1,200 messages")
}

func TestRefusedChangeSaysWhatItHasDone(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.create("target", nil)
	s.fill("q", 1500)
	var current atomic.Pointer[server]
	current.Store(s)
	b := browseWithHeldPost(t, &current, 1, func() bool {
		s.call("DeleteQueue", object{"QueueUrl": "target"})
		return true
	})
	b.allow("400")
	b.open(200, "/ui/queues/q/messages/redrive?contains=ORD")
	b.see("#change button:disabled", "Choose a destination")
	b.fill("#change", "to", "target")
	b.see("#change button", "Redrive 1,500 messages")
	b.click("#change button")
	b.see("#change [role=alert]", `The target queue "target" does not exist.`)
	b.seeProblemInView()
	b.see("#change [role=status]", "Moved 1,000 of 1,500 messages. This change cannot continue.")
	if got := b.text("#change button"); got != "Stop" {
		t.Errorf("the buttons are %q, want only Stop", got)
	}
	b.inspect("refused-change")
	b.follow(200, "[name=stop]")
	b.see("[role=status]", "The change was stopped with 500 messages left.")
}

func TestReplayPreviewSaysHowFarAnEarlierReplayGot(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.fill("q", 500)
	s.call("PurgeQueue", object{"QueueUrl": "q"})
	b := s.browse()
	const preview = "/ui/queues/q/messages/replay"
	b.open(200, preview)
	b.fill("#change", "rate", "1")
	b.follow(200, "#change button")
	b.await(`document.querySelector(".task progress").value > 0`)
	b.open(200, preview)
	b.see("#change", "Its status is running")

	b.open(200, "/ui/queues/q/replay")
	b.follow(200, ".task button")
	b.see(".task", "cancelled")
	sent := b.script(`return document.querySelector(".task progress").value`)
	b.open(200, preview)
	b.see("#change", "Its status is cancelled, and it has sent "+sent+" of the 500 messages to q.")
}

func TestRedrivePreviewSeesABlockerOutsideTheSelection(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
	s.create("target.fifo", object{"FifoQueue": "true"})
	for _, body := range []string{"a first", "a second", "a third", "b third"} {
		s.call("SendMessage", object{"QueueUrl": "q.fifo", "MessageBody": body, "MessageGroupId": body[:1]})
		if body == "a first" {
			s.receive("q.fifo", 600)
		}
	}
	b := s.browse()
	b.open(200, "/ui/queues/q.fifo/messages/redrive?contains=a+third")
	b.see("#change", "Messages that are in flight now keep the only message in the queue.")
	b.await(`!document.querySelector("#change button")`)
	b.inspect("held")

	b.open(200, "/ui/queues/q.fifo/messages/redrive?contains=third")
	b.see("#change", "Messages that are in flight now keep 1 of the 2 messages in the queue.")
	b.fill("#change", "to", "target.fifo")
	b.follow(200, "#change button")
	b.see("[role=status]", "Moved 1 message. Skipped 1 message: behind")
}
