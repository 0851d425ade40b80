package ui

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// fill sends orders with the numbers below n, which is a multiple of 500.
func (s *server) fill(queue string, n int) {
	const senders, batch = 50, 10
	var sending sync.WaitGroup
	for sender := range senders {
		sending.Go(func() {
			for first := sender * batch; first < n; first += senders * batch {
				var entries []object
				for i := first; i < first+batch; i++ {
					body := fmt.Sprintf(`{"order":"ORD-%06d","customer":"c-%d","total":%d.95}`, i, i%1000, 10+i%90)
					entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": body})
				}
				s.call("SendMessageBatch", object{"QueueUrl": queue, "Entries": entries})
			}
		})
	}
	sending.Wait()
}

// fail receives the messages of a queue until all are dead letters.
func (s *server) fail(queue string) {
	var receiving sync.WaitGroup
	for range 20 {
		receiving.Go(func() {
			for range 10_000 {
				if !strings.Contains(s.call("ReceiveMessage", object{"QueueUrl": queue, "MaxNumberOfMessages": 10, "VisibilityTimeout": 0, "WaitTimeSeconds": 1}), "Body") {
					return
				}
			}
		})
	}
	receiving.Wait()
}

func (b *browser) search(pairs ...string) {
	b.t.Helper()
	b.fill("#selection", pairs...)
	b.follow(200, "#selection button")
}

func TestOneDeadLetterAmongMany(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("orders-dlq", nil)
	s.create("orders", object{"RedrivePolicy": redrivePolicy("orders-dlq")})
	s.create("missing", nil)
	s.fill("orders", 20_000)
	s.fail("orders")
	b := s.browse()
	b.open(200, "/ui/")
	b.see("#totals", "Dead letters 20,000")
	b.inspect("totals")
	b.follow(200, "tbody [href$=dead-letters]")

	b.search("contains", "ORD-017342")
	b.see(".message[open]", `"order": "ORD-017342"`)
	b.see(".message[open] .note", "Moved here")
	b.see("#matched", "1 message matched.")
	b.see(".preview mark", "ORD-017342")
	b.await(`!document.querySelector("[data-dialog=redrive]")`)
	b.inspect("found")
	b.follow(200, ".message [href*='/redrive?']")
	b.see("#change", "The selection has 1 message")
	b.fill("#change", "to", "missing")
	s.call("DeleteQueue", object{"QueueUrl": "missing"})
	b.follow(400, "#change button")
	b.problem("#change", "to", "missing")
	b.fill("#change", "to", "")
	b.follow(200, "#change button")
	b.see("[role=status]", "Moved 1 message.")
	b.see("#messages", "No message matches")
	s.expect("ReceiveMessage", object{"QueueUrl": "orders", "VisibilityTimeout": 600, "WaitTimeSeconds": 5}, "ORD-017342")

	b.search("contains", "ORD-000815")
	b.see(".message[open]", "ORD-000815")
	b.follow(200, ".message [href*='/delete?']")
	b.follow(200, "#change button")
	b.see("[role=status]", "Deleted 1 message.")
	all := object{"QueueUrl": "orders-dlq", "AttributeNames": []string{"All"}}
	s.expect("GetQueueAttributes", all, `"ApproximateNumberOfMessages":"19998"`)

	// A selection is exported, deleted and replayed.
	b.search("contains", "", "filter", `{"customer": ["c-7"]}`)
	b.await(`document.querySelectorAll(".message").length === 20 && !document.getElementById("more")`)
	b.follow(200, ".bar [href*='/export?']")
	b.see("#count", "The selection has 20 messages.")
	export, err := http.NewRequest(http.MethodGet, b.link("[href*='.jsonl']"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if lines := s.do(export); strings.Count(lines, "\n") != 20 || strings.Count(lines, `\"c-7\"`) != 20 {
		t.Errorf("the export has %d lines: %.300s", strings.Count(lines, "\n"), lines)
	}
	b.follow(200, "#change .buttons :last-child")
	b.see("#matched", "20 messages matched.")
	b.follow(200, ".bar [href*='/delete?']")
	b.see("#change", "The selection has 20 messages. The first 5 are shown.")
	b.inspect("confirm")
	s.send("orders-dlq", `{"customer":"c-7"}`) // It arrives after the count, so it stays.
	b.follow(200, "#change button")
	b.see("[role=status]", "Deleted 20 messages.")
	s.expect("GetQueueAttributes", all, `"ApproximateNumberOfMessages":"19979"`)

	s.create("recovered", nil)
	b.follow(200, ".tabs [href$=replay]")
	b.search("contains", `"c-7"`, "since", "1h")
	b.follow(200, ".bar [href*='messages/replay?']")
	b.see("#change", "The selection has 20 messages")
	b.fill("#change", "to", "recovered")
	b.follow(200, "#change button")
	b.see(".task", "completed Sent 20 messages to recovered")
	b.inspect("replay")
	s.expect("GetQueueAttributes", object{"QueueUrl": "recovered", "AttributeNames": []string{"All"}}, `"ApproximateNumberOfMessages":"20"`)
}

func TestTickedDeadLettersReturn(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("orders-dlq", nil)
	s.create("orders", object{"RedrivePolicy": redrivePolicy("orders-dlq")})
	s.fill("orders", 3000)
	s.fail("orders")
	b := s.browse()
	b.open(200, "/ui/queues/orders-dlq/dead-letters")
	b.see("#zone", "Times in UTC")
	b.click("#tick-all")
	b.see("#ticked", "25 ticked")
	b.click("#tick-all")
	b.await(`document.querySelector("#ticked button").disabled`)

	b.search("contains", `"c-42"`)
	b.see("#matched", "3 messages matched.")
	b.click(".row:nth-of-type(1) > input")
	b.click(".row:nth-of-type(3) > input")
	b.see("#ticked", "2 ticked")
	kept := b.text(".row:nth-of-type(2) .preview")
	b.inspect("ticked")
	b.follow(200, "#ticked [formaction$=redrive]")
	b.see("#count", "The selection has 2 messages.")
	b.inspect("ticked-confirm")
	b.follow(200, "#change button")
	b.see("[role=status]", "Moved 2 messages.")
	b.see("#matched", "1 message matched")
	b.see(".preview", kept)
	s.expect("GetQueueAttributes", object{"QueueUrl": "orders", "AttributeNames": []string{"All"}}, `"ApproximateNumberOfMessages":"2"`)
	s.expect("GetQueueAttributes", object{"QueueUrl": "orders-dlq", "AttributeNames": []string{"All"}}, `"ApproximateNumberOfMessages":"2998"`)

	b.click("[data-dialog=purge]")
	b.see("#purge", "The others can be replayed until")
	b.inspect("purge")
}

func TestLongSelection(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("orders", nil)
	s.fill("orders", 2500)
	s.send("orders", "kept")
	verdicts := make(chan bool, 3) // whether each later step of a search reaches the server
	b := s.browseThroughProxy(func(r *http.Request) bool {
		if !r.URL.Query().Has("progress") {
			return true
		}
		select {
		case verdict, open := <-verdicts:
			return verdict || !open
		case <-r.Context().Done():
			return false
		}
	})
	b.open(200, "/ui/queues/orders/messages?contains=ORD")
	b.follow(200, ".bar [href*='/delete?']")
	b.see("#more", "messages, with at most 1,501 left, and found 1,000")
	b.inspect("counting")
	b.click("#more button")
	verdicts <- true
	b.await(`!document.querySelector(".htmx-request")`)
	b.see("#more", "and found 1,000. Continue")

	b.allow("502")
	b.click("#more button")
	verdicts <- false
	b.see("#more", "The next step has failed")
	b.seeProblemInView()
	close(verdicts)
	b.click("#more button")
	b.see("#count", "The selection has 2,500 messages")
	b.click("#change button")
	b.see(".note[role=status]", "Deleted 2,500 messages.")
	s.expect("GetQueueAttributes", object{"QueueUrl": "orders", "AttributeNames": []string{"All"}}, `"ApproximateNumberOfMessages":"1"`)
}
