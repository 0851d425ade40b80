package migrate

import (
	"fmt"
	"strings"
	"testing"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
)

func TestAddTopic(t *testing.T) {
	const (
		arn   = "arn:aws:sns:r:111122223333:t"
		queue = "arn:aws:sqs:r:111122223333:"
		// This default policy has other actions and another order than sqsgate's.
		policy = `{"Version": "2008-10-17", "Statement": [{"Effect": "Allow", "Sid": "__default_statement_ID", "Principal": {"AWS": "*"},
			"Action": ["SNS:Receive"], "Resource": "` + arn + `", "Condition": {"StringEquals": {"AWS:SourceOwner": "111122223333"}}}]}`
	)
	type values = map[string]string
	edited := strings.Replace(policy, "Allow", "Deny", 1)
	attributes := func(v values) Topic { return Topic{ARN: arn, Attributes: v} }
	subscribed := func(endpoint string, v values) Topic {
		return Topic{ARN: arn, Subscriptions: []Subscription{{Protocol: "sqs", Endpoint: endpoint, Attributes: v}}}
	}
	redrive := func(target string) values { return values{"RedrivePolicy": `{"deadLetterTargetArn":"` + target + `"}`} }
	const (
		bare  = "[{t map[] map[] []}]"
		plain = "[{t map[] map[] [{a map[]}]}]"
	)
	for name, c := range map[string]struct {
		topic      Topic
		want, note string
	}{
		"default policy": {attributes(values{"Owner": "111122223333", "Policy": policy, "DeliveryPolicy": ""}), bare, ""},
		"edited policy":  {attributes(values{"Owner": "111122223333", "Policy": edited}), "[{t map[Policy:" + edited + "] map[] []}]", "--auth-policies enforce"},
		"key":            {attributes(values{"KmsMasterKeyId": "k"}), "[{t map[KmsMasterKeyId:k] map[] []}]", "does not encrypt"},
		"archive":        {attributes(values{"ArchivePolicy": `{"MessageRetentionPeriod":"1"}`}), bare, "does not archive"},
		"YDB topic":      {attributes(values{"YdbTopic": "feed"}), "[{t map[YdbTopic:feed] map[] []}]", `restore its YdbTopic "feed"`},
		"unknown":        {attributes(values{"\x1b[2J": "x"}), bare, `"\x1b[2J" is left out`},
		"invalid tag":    {Topic{ARN: arn, Tags: values{"": "x"}}, bare, "its tags are left out"},
		"invalid name":   {Topic{ARN: arn + "\x1b[2J"}, "[]", "the name is not valid"},

		"defaults":              {subscribed(queue+"a", values{"FilterPolicy": "null", "RawMessageDelivery": "False", "Owner": "x"}), plain, ""},
		"URL":                   {subscribed("http://localhost:4566/111122223333/a", nil), plain, ""},
		"other account":         {subscribed("arn:aws:sqs:r:444455556666:a", nil), bare, "belongs to another account"},
		"other region":          {subscribed("arn:aws:sqs:s:111122223333:a", nil), bare, "is in another region"},
		"invalid filter":        {subscribed(queue+"a", values{"FilterPolicy": `{"a":{"b":[1]}}`}), bare, `the subscription of queue "a" is left out`},
		"replay":                {subscribed(queue+"a", values{"ReplayPolicy": `{"PointType":"Timestamp"}`}), plain, `"ReplayPolicy" of queue "a"`},
		"missing dead letters":  {subscribed(queue+"a", redrive(queue+"b")), plain, "the redrive policy"},
		"FIFO dead letters":     {subscribed(queue+"a", redrive(queue+"b.fifo")), plain, "must use a standard queue"},
		"FIFO queue of a topic": {subscribed(queue+"b.fifo", nil), bare, "FIFO SQS Queues can not be subscribed"},
	} {
		t.Run(name, func(t *testing.T) {
			p := new(Plan)
			p.LocateByARN(queue + "a")
			p.Add("a", nil, nil)
			p.Add("b.fifo", nil, nil)
			if p.AdmitTopic(TopicName(c.topic.ARN)) {
				p.AddTopic(c.topic)
			}
			testcheck.Must(t, declared.Check(p.Topics))
			if got := fmt.Sprint(p.Topics); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			notes := strings.Join(p.all(), " ")
			if !strings.Contains(notes, c.note) || (c.note == "") != (notes == "") || strings.Contains(notes, "\x1b") {
				t.Errorf("got the notes %q, want %q", notes, c.note)
			}
		})
	}
}

func TestSubscriptionsAboveTheLimitAreLeftOut(t *testing.T) {
	p := new(Plan)
	var all []declared.Subscription
	for i := range 1001 {
		name := fmt.Sprint("q", i)
		p.Queues = append(p.Queues, &Queue{Name: name})
		all = append(all, declared.Subscription{Queue: name})
	}
	p.addTopic("t", all)
	if got := len(p.Topics[0].Subscriptions); got != 1000 || len(p.all()) != 1 {
		t.Errorf("%d subscriptions, and the notes %q", got, p.all())
	}
}
