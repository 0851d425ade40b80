package ui

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// sns calls an SNS action with pairs of parameter and value.
func (s *server) sns(action string, pairs ...string) {
	s.t.Helper()
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	r, err := http.NewRequest(http.MethodPost, "http://"+s.SQS, strings.NewReader(form.Encode()))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.do(r)
}

func TestTopics(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.sns("CreateTopic", "Name", "events", "Tags.member.1.Key", "team", "Tags.member.1.Value", "shop")
	s.create("audit", nil)
	s.create("billing", nil)

	b := s.browse()
	b.open(200, "/ui/topics")
	b.submit(400, "create-topic", "name", "events")
	b.problem("#create-topic", "name", "exists already")
	b.submit(200, "create-topic", "name", "ordered", "type", "fifo")
	b.see("h1", "ordered.fifo FIFO")
	b.open(200, "/ui/topics/events")
	b.submit(400, "subscribe", "queue", "audti", "RawMessageDelivery", "true")
	b.problem("#subscribe", "queue", "There is no queue named audti")
	b.inspect("subscribe")
	b.submit(200, "subscribe", "queue", "audit")
	b.submit(400, "subscribe", "queue", "billing", "FilterPolicy", `{"kind": 1`)
	b.problem("#subscribe", "FilterPolicy", "JSON")
	b.submit(200, "subscribe", "FilterPolicy", `{"kind": ["`+markup+`"]}`)
	b.follow(200, ".crumb")
	b.see("tbody", "events 2")
	b.see("tbody", "ordered.fifo FIFO 0")
	b.inspect("topics")
	b.follow(200, "tbody a")
	b.see("tbody", markup)
	b.see(".tag", "team shop")
	b.submit(200, "publish", "body", "hello", "attributes", "kind=test")
	b.see("tbody td", "0 – 1 0 0 0 0 0 – 0 1 0 0 0") // One subscription has delivered it, and one has filtered it.
	b.inspect("topic")
	b.follow(200, "tbody a")
	b.see("#live", "Visible 1")
	s.expect("ReceiveMessage", object{"QueueUrl": "audit", "MessageAttributeNames": []string{"All"}}, `"StringValue":"test"`)

	b.open(200, "/ui/topics/events")
	b.click("tbody tr:last-child [data-dialog=unsubscribe]")
	b.submit(200, "unsubscribe")
	b.await(textOf("tbody th > a") + ` === "audit"`)
	b.submit(400, "delete-topic", "confirm", "event")
	b.submit(200, "delete-topic", "confirm", "events")
	b.open(404, "/ui/topics/events")
	b.see("h1", "The topic does not exist")
}
