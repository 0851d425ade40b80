package declared

import (
	"errors"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	subscribed := func(topic, queue, name, value string) []Topic {
		return []Topic{{Name: topic, Subscriptions: []Subscription{{Queue: queue, Attributes: map[string]string{name: value}}}}}
	}
	const dead = `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead"}`
	for _, c := range []struct {
		all  []Topic
		want string
	}{
		{subscribed("t.fifo", "q.fifo", "FilterPolicy", `{"a":[1]}`), ""},
		{subscribed("t.fifo", "q", "RedrivePolicy", dead), ""},
		{[]Topic{{Name: "a b"}}, `topic "a b": the name must have 1 to 256 letters`},
		{[]Topic{{Name: "t"}, {Name: "t"}}, `topic "t": it is declared twice`},
		{[]Topic{{Name: "t", Attributes: map[string]string{"FifoTopic": "true"}}}, "must end with .fifo"},
		{[]Topic{{Name: "t", Attributes: map[string]string{"Colour": "blue"}}}, "Colour"},
		{[]Topic{{Name: "t", Tags: map[string]string{"": "v"}}}, "Tags"},
		{[]Topic{{Name: "t", Subscriptions: []Subscription{{Queue: "q"}, {Queue: "q"}}}}, `subscription of queue "q": it is declared twice`},
		{subscribed("t", "arn:aws:sqs:us-east-1:000000000000:q", "FilterPolicy", ""), "want the name of a queue"},
		{subscribed("t", "q", "Raw", "true"), "Unknown attribute Raw"},
		{subscribed("t", "q", "RawMessageDelivery", "1"), "Must be true or false"},
		{subscribed("t", "q", "FilterPolicy", `{"a":{"b":[1]}}`), "does not support nested filter policy"},
		{subscribed("t", "q.fifo", "FilterPolicy", ""), "FIFO SQS Queues can not be subscribed to standard SNS topics"},
		{subscribed("t.fifo", "q.fifo", "RedrivePolicy", dead), "must use a FIFO queue as DLQ"},
	} {
		err := Check(c.all)
		bad, _ := errors.AsType[*Error](err)
		if (err == nil) != (c.want == "") || err != nil && (bad == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %v, want %q", c.all, err, c.want)
		}
	}
}
