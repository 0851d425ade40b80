package ui

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const markup = `<img class=injected src=x onerror=alert(1)>`

func TestQueues(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	b := s.browse()
	b.open(200, "/")
	b.see("main", "There are no queues yet")
	b.inspect("empty")

	// The dialog works with the keyboard alone, and keeps what was entered after an error.
	run(b, chromedp.Focus(chromedp.CSS("[data-dialog=create]")))
	run(b, chromedp.KeyEvent(kb.Enter))
	b.navigate(400, chromedp.KeyEvent("bad name"+kb.Enter))
	b.problem("#create", "name", "Use 1 to 80 letters")
	b.await(`document.querySelector("#create [name=name]").value === "bad name"`)
	b.inspect("create")
	b.submit(200, "create", "name", "failed")
	b.see("[role=status]", "The queue was created")

	b.follow(200, ".crumb")
	b.submit(200, "create", "name", "shop/orders@billing", "VisibilityTimeout", "45", "deadLetterQueue", "failed")
	b.see("h1", "shop/orders@billing")
	queue := object{"QueueUrl": "shop/orders@billing", "AttributeNames": []string{"All"}}
	s.expect("GetQueueAttributes", queue, `"VisibilityTimeout":"45"`)

	// Saving keeps an attribute that a field cannot hold, and one that has changed meanwhile.
	s.call("SetQueueAttributes", object{"QueueUrl": queue["QueueUrl"], "Attributes": object{"KmsMasterKeyId": "a\nb"}})
	b.follow(200, ".tabs a")
	b.await(`!document.querySelector("#attributes details[open]")`)
	b.click("#attributes details:has(#VisibilityTimeout) summary")
	b.await(`document.querySelector("#VisibilityTimeout").checkVisibility()`)
	b.fill("#attributes", "VisibilityTimeout", "99999")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "VisibilityTimeout", "from 0 to 43,200")
	b.see("#attributes details[open]", "VisibilityTimeout")
	b.inspect("rejected-attribute")
	s.call("SetQueueAttributes", object{"QueueUrl": queue["QueueUrl"], "Attributes": object{"ReceiveMessageWaitTimeSeconds": "7"}})
	b.fill("#attributes", "VisibilityTimeout", "120", "maxReceiveCount", "3")
	b.follow(200, "#attributes button")
	for _, want := range []string{`"VisibilityTimeout":"120"`, `\"maxReceiveCount\":3`, `"ReceiveMessageWaitTimeSeconds":"7"`, `"a\nb"`} {
		s.expect("GetQueueAttributes", queue, want)
	}

	s.call("TagQueue", object{"QueueUrl": queue["QueueUrl"], "Tags": object{"a\n\v": "\u0085b"}})
	b.fill("#tags .inline", "key", "team", "value", "payments")
	b.follow(200, "#tags .inline button")
	b.see("#tags", `a\n\v \u0085b`)
	b.inspect("tags")
	b.follow(200, ".tag button")
	s.expect("ListQueueTags", queue, `{"team":"payments"}`)

	b.click("[data-dialog=send]")
	b.inspect("send")
	b.submit(200, "send", "body", "line 1\nline 2", "attributes", "kind=test")
	b.see("#live", "Visible 1 In flight 0")
	s.expect("ReceiveMessage", object{"QueueUrl": queue["QueueUrl"], "MessageAttributeNames": []string{"All"}}, `"Body":"line 1\nline 2"`)
	b.see("#live", "Visible 0 In flight 1") // without a reload
	b.see("[data-chart=depth] .u-value", "0 1 0")
	b.inspect("queue")

	b.submit(400, "purge", "confirm", "orders")
	b.see("#purge", "This is not the queue's name")
	b.inspect("purge")
	s.expect("GetQueueAttributes", queue, `"ApproximateNumberOfMessagesNotVisible":"1"`)
	b.submit(200, "purge", "confirm", "shop/orders@billing")
	s.expect("GetQueueAttributes", queue, `"ApproximateNumberOfMessagesNotVisible":"0"`)
	b.submit(200, "delete", "confirm", "shop/orders@billing")
	b.see("[role=status]", "The queue was deleted")
	b.await(textOf("tbody th") + ` === "failed"`)

	// A page notices that its queue was deleted.
	b.follow(200, "tbody a")
	b.allow("status of 404")
	s.call("DeleteQueue", object{"QueueUrl": "failed"})
	b.see("h1", "The queue does not exist")
	b.inspect("deleted")
}

func TestList(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	for i := range 52 {
		s.create(fmt.Sprintf("queue-%02d", i), nil)
	}
	s.create(strings.Repeat("w", 80), object{"YdbMinActivePartitions": "4", "RedrivePolicy": redrivePolicy("queue-00")})
	s.send("queue-51", "a", "b", "c")
	s.send("queue-07", "a")
	b := s.browse()
	b.open(200, "/ui/")
	b.see(".pager", "1–50 of 53")
	b.see("#totals", "Visible 4 In flight 0 Delayed 0 Dead letters 0") // with a queue of the next page
	b.follow(200, "[rel=next]")
	b.see("tbody", "queue-51 3 0 0")
	b.inspect("queues")

	b.follow(200, "thead .number a")
	b.await(textOf("tbody th") + `.startsWith("queue-51 queue-07 queue-00")`)
	run(b, chromedp.SendKeys(chromedp.CSS("[type=search]"), "WW"))
	b.await(`document.querySelectorAll("tbody tr").length === 1 && location.search.includes("q=WW")`)
	b.follow(200, "tbody th a")
	b.follow(200, ".tabs [href$=partitions]")
	b.see("tbody", "start – 3fffffff")
	b.see("tbody", "0 B/s of 1 MiB/s")
	b.inspect("partitions")

	// The inspection finds what it is meant to find.
	run(b, chromedp.Evaluate[chromedp.Void](`document.body.append(Object.assign(document.createElement("textarea"), {cols: 999})); document.body.lastChild.style.width = "2000px"`))
	if got := strings.Join(b.faults(), "\n"); !strings.Contains(got, "overflow") || !strings.Contains(got, "no label") {
		t.Errorf("a wide field without a label has the faults %q", got)
	}
}

// The page describes the embedded topic server, and charts the history of one gateway.
func TestScaling(t *testing.T) {
	t.Parallel()
	s := serveAlone(t, testedBinary(), append(storage(t), "--fifo-messages-per-second-per-partition=1")...)
	b := s.browse()
	b.open(200, "/ui/") // The browser starts before the minute in which the queue counts as throttled.
	b.submit(200, "create", "name", "events", "YdbMinActivePartitions", "4", "YdbMaxActivePartitions", "16")
	s.create("orders.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true", "YdbMaxActivePartitions": "1"})
	s.throttle("orders.fifo", "first")
	b.open(200, "/ui/")
	b.see("tbody", "4 of 16 0 B/s of 4 MiB/s")
	b.see("tbody", "Throttled at its maximum")
	b.await("!" + textOf("tbody") + `.includes("YdbMaxActivePartitions")`)
	b.follow(200, "thead [href*=throughput]")
	b.await(textOf("tbody th") + `.startsWith("orders.fifo")`)
	b.inspect("scaling-list")
	b.follow(200, "tbody [href$=fifo]")
	b.see("#throttled", "Raise YdbMaxActivePartitions")
	b.see("#throttled", "Lower YdbPartitionWriteSpeedBytes")
	b.see("#scaling", "1 of at most 1")
	b.see("#scaling", "This server accepts more")
	b.inspect("scaling")

	run(b, chromedp.Evaluate[chromedp.Void](`document.addEventListener("copy", () => { window.copied = String(getSelection()); })`))
	b.click("[data-copy]")
	b.await(`window.copied === ` + quote("http://"+s.SQS+"/000000000000/orders.fifo"))

	// The open page charts rejections, and then a split.
	run(b, chromedp.Evaluate[chromedp.Void](`getSelection().removeAllRanges()`))
	s.throttle("orders.fifo", "second")
	b.await(`JSON.parse(document.getElementById("live").dataset.series).rejected.some((rate) => rate > 0)`)
	b.see("#growth .u-label", "Accepted Rejected Capacity")
	b.await(`/^[\d.]+ [\d.]+ 1$/.test(` + textOf("#growth .u-value") + `)`)
	s.call("SetQueueAttributes", object{"QueueUrl": "orders.fifo", "Attributes": object{"YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "2"}})
	b.see("#growth .split", "2")
	b.see("#growth .u-series:last-child .u-value", "2")
	b.inspect("growth")
	b.follow(200, ".tabs [href$=partitions]")
	b.see("tbody th", "0 split at about")
	b.inspect("split")
}

func TestStoredMinimum(t *testing.T) {
	t.Parallel()
	s := serve(t, append(storage(t), "--topicd-profile=26.1")...)
	s.create("events", nil)
	b := s.browse()
	b.open(200, "/ui/queues/events")
	b.click("#attributes summary")
	b.fill("#attributes", "YdbMinActivePartitions", "4")
	b.follow(200, "#attributes button")
	b.see("main", "only 1 of the 4 partitions")
	b.inspect("stored-minimum")
}
