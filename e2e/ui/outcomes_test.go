package ui

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestPreviewsSayWhatWillHappen(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	s.send("jobs", "job 1", "job 2", "job 3")
	s.fail("jobs")
	s.call("DeleteQueue", object{"QueueUrl": "jobs"})
	b := s.browse()
	b.open(200, "/ui/queues/failed/dead-letters")
	b.follow(200, ".card [href*='/redrive?']")
	b.see("#change", "3 of the 3 messages will be skipped")
	b.open(200, "/ui/queues/failed/messages/redrive?contains=job+1")
	b.see("#change", "the only message will be skipped")
	s.create("q", object{"RedrivePolicy": redrivePolicy("failed")})
	b.navigate(200, chromedp.Reload())
	b.see("#change button:disabled", "Choose a destination")
	b.await(textOf("#change button:enabled") + ` === ""`)
	b.inspect("redrive-needs-destination")
	b.chooseDestination("q")
	b.await(textOf("#change button") + ` === "Redrive 1 message"`)
	b.await("!" + textOf("#change") + `.includes("will be skipped:")`)
	b.follow(200, "#change [data-close]")

	b.open(200, "/ui/queues/failed/dead-letters")
	b.click("[data-dialog=redrive]")
	b.see("#redrive", "3 messages will stay in this queue: no source queue to return to.")
	b.inspect("redrive-without-source")
	b.chooseDestination("q")
	b.await(textOf("#copy-warnings") + ` === ""`)

	for _, body := range []string{"early", "late"} {
		s.send("q", body)
		b.open(200, "/ui/queues/q/messages/delete?contains="+body)
		b.follow(200, "#change button")
	}
	for i, body := range []string{"early", "late", "early"} {
		b.open(200, "/ui/queues/q/replay?contains="+body)
		b.follow(200, ".message [href*='/replay?']")
		if got := b.text("#change"); strings.Contains(got, "are sent once more") != (i == 2) {
			t.Errorf("the preview of replay %d shows %q", i, got)
		}
		b.follow(200, "#change button")
		b.see(".task:first-child", "completed Sent 1 message")
	}

	s.fill("q", 500)
	b.open(200, "/ui/queues/q/messages?contains=ORD-0000&filter="+`{"total":[{"numeric":["<",30]}]}`)
	b.follow(200, "[rel=next]")
	b.click("#tick-all")
	b.follow(200, "#ticked [formaction$=delete]")
	b.follow(200, "#change button")
	b.see("[role=status]", "Deleted 5 messages.")
	b.await(`document.querySelectorAll(".message").length === 25`)
}

func TestSettingsSayWhatWillHappen(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.sns("CreateTopic", "Name", "events")
	s.create("failed", nil)
	s.create("q", object{"YdbMaxActivePartitions": "2"})
	b := s.browse()
	s.sns("SetTopicAttributes", "TopicArn", "arn:aws:sns:us-east-1:000000000000:events", "AttributeName", "Policy", "AttributeValue", `{"a":1}`)
	b.open(200, "/ui/topics/events")
	b.see("#alerts", "The policy is invalid: the policy needs a Statement")
	b.fill("#policy", "Policy", `{"Statement":[{"Effect":"Nope","Principal":"*","Action":"sns:Publish"}]}`)
	b.follow(400, "#policy button")
	b.problem("#policy", "Policy", "Effect")
	b.fill("#policy", "Policy", "")
	b.follow(200, "#policy button")
	b.await(textOf("#alerts") + ` === ""`)

	b.submit(200, "subscribe", "queue", "q", "deadLetterQueue", "failed")
	s.call("DeleteQueue", object{"QueueUrl": "failed"})
	b.see("tbody th", "Dead-letter queue: failed does not exist")

	b.click("[data-dialog=edit]")
	arn := b.script(`return document.querySelector("#edit [name=subscription]").value`)
	s.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RawMessageDelivery", "AttributeValue", "true")
	s.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", `{"a":["b"]}`)
	b.submit(400, "edit", "FilterPolicy", `{"a":["c"]}`)
	b.problem("#edit", "FilterPolicy", "Meanwhile")
	b.holds("#edit", "RawMessageDelivery", "true")

	b.open(200, "/ui/queues/q")
	b.fill("#attributes", "YdbMinActivePartitions", "3")
	b.follow(400, "#attributes button")
	b.problem("#attributes", "YdbMinActivePartitions", "Partitions never merge")
	b.click("[name=raise]")
	b.follow(200, "#attributes button")
	b.holds("#attributes", "YdbMaxActivePartitions", "3")
}

func TestSearchFindsWhatThePageShows(t *testing.T) {
	t.Parallel()
	s := serveUpgraded(t, storage(t)...)
	s.create("q", nil)
	s.send("q", `{"city": "\u041c\u043e\u0441\u043a\u0432\u0430"}`)
	s.writeToTopic("q", "events", "event", "ce:type", "paid", "__partition_key", "pk1")
	s.send("q", `{"path":"C:\\u0416x"}`, `{"k":"beta","t":"\u0417"}`)
	b := s.browse()
	b.open(200, "/ui/queues/q/messages")
	b.submit(200, "send", "body", "refund", "attributes", "amount:Number=-12.50")
	b.search("contains", "Москва")
	b.see(".preview mark", "Москва")
	b.see("[data-form=JSON]", `"city": "Москва"`)

	b.search("contains", "", "attribute", "amount:Number=-12.50")
	b.see(".message mark", "-12.5")
	for _, item := range []string{"ce:type=paid", "__partition_key=pk1"} {
		b.search("attribute", item)
		b.see("#matched", "1 message matched.")
	}
	b.search("attribute", "ce:type=paid")
	b.see(".message dd mark", "paid")

	b.search("attribute", "", "contains", "Ж")
	b.see("#matched", "0 messages matched.")
	b.search("contains", "beta")
	b.see(".preview", `{"k":"beta","t":"З"}`)
}
