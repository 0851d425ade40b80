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
	const topic = "arn:aws:sns:us-east-1:000000000000:events"
	s := serve(t, storage(t)...)
	s.sns("CreateTopic", "Name", "events", "Tags.member.1.Key", "team", "Tags.member.1.Value", "shop")
	s.sns("CreateTopic", "Name", "ordered.fifo", "Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", "true")
	subscribe := func(queue, attribute, value string) {
		s.create(queue, nil)
		s.sns("Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", "arn:aws:sqs:us-east-1:000000000000:"+queue,
			"Attributes.entry.1.key", attribute, "Attributes.entry.1.value", value)
	}
	subscribe("audit", "RawMessageDelivery", "true")
	subscribe("billing", "FilterPolicy", `{"kind": ["`+markup+`"]}`)

	b := s.browse()
	b.open(200, "/ui/")
	b.follow(200, "header [href$=topics]")
	b.see("tbody", "events 2")
	b.see("tbody", "ordered.fifo FIFO 0")
	b.inspect("topics")
	b.follow(200, "tbody a")
	b.see("tbody", markup)
	b.see(".tag", "team shop")
	s.sns("Publish", "TopicArn", topic, "Message", "hello")
	b.see("tbody td", "0 – 1 0 0 0 0 0 – 0 1 0 0 0") // One subscription has delivered it, and one has filtered it.
	b.inspect("topic")
	b.follow(200, "tbody a")
	b.see("#live", "Visible 1")
	b.open(404, "/ui/topics/missing")
	b.see("h1", "The topic does not exist")
}
