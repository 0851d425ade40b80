//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
)

func rawDelivery() attributes { return attributes{"RawMessageDelivery": "true"} }

// subscribed returns a new topic and a queue with a subscription to it.
func (r *countRun) subscribed(name string, topic, subscription attributes) (*snsTopic, *Queue) {
	r.Helper()
	p, q := createSNSTopic(r, r.d.SNS(r), name, topic), r.d.Actions(r, jsonProtocol).Create(r, name)
	p.subscribe(q, subscription)
	return p, q
}

// withAttributes returns a publication whose n message attributes k0, k1 and so on have the value "0".
func withAttributes(p *snsTopic, n int) sns.PublishInput {
	in := sns.PublishInput{TopicArn: p.ARN, Message: aws.String(strconv.Itoa(n)), MessageAttributes: map[string]types.MessageAttributeValue{}}
	for i := range n {
		in.MessageAttributes[fmt.Sprint("k", i)] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: aws.String("0")}
	}
	return in
}

func countPublicationBytes(r *countRun, values []int) {
	largest := statedValues(r, "Message size: A message or a batch |")[0]
	for size, a := range map[int]attributes{values[0]: nil, largest: {"MaximumMessageSize": strconv.Itoa(largest)}} {
		p, q := r.subscribed(fmt.Sprint("size", size), a, rawDelivery())
		body := strings.Repeat("x", size)
		p.publish(sns.PublishInput{Message: &body})
		testcheck.Must(r, drain(r.conn, sqs.NewQueue(*q.URL), []string{body}))
		_, err := p.client.Publish(r.Context(), &sns.PublishInput{TopicArn: p.ARN, Message: aws.String(body + "x")})
		wantCode(r, "one more byte", err, "InvalidParameter")
	}
}

func countAttributes(r *countRun, values []int) {
	p, q := r.subscribed("attributes", nil, nil)
	p.publish(withAttributes(p, values[0]))
	var envelope struct{ MessageAttributes map[string]any }
	testcheck.Must(r, json.Unmarshal([]byte(*q.ReceiveOne().Body), &envelope))
	if got := len(envelope.MessageAttributes); got != values[0] {
		r.Errorf("%d attributes were delivered, want %d", got, values[0])
	}
	in := withAttributes(p, values[0]+1)
	_, err := p.client.Publish(r.Context(), &in)
	wantCode(r, "one more attribute", err, "ParameterValueInvalid")
}

func countRawAttributes(r *countRun, values []int) {
	dead, a := r.d.Actions(r, jsonProtocol).Create(r, "dead"), rawDelivery()
	a["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":%q}`, *dead.arn())
	p, q := r.subscribed("raw", nil, a)
	p.publish(withAttributes(p, values[0]+1))
	p.publish(withAttributes(p, values[0]))
	if m := q.ReceiveOne(); *m.Body != strconv.Itoa(values[0]) || len(m.MessageAttributes) != values[0] {
		r.Errorf("the message %q has %d attributes, want %d", *m.Body, len(m.MessageAttributes), values[0])
	}
	dead.ReceiveOne()
	q.WantNone(0)
}

// subscribeQueues subscribes as many new queues as a topic allows.
func (r *countRun) subscribeQueues(p *snsTopic, n int) []sqs.Queue {
	r.Helper()
	prefix := strings.TrimSuffix(r.attribute(r.create("one-more", nil), "QueueArn"), "one-more")
	subscribe := func(name string) error {
		_, err := p.client.Subscribe(r.Context(), &sns.SubscribeInput{
			TopicArn: p.ARN, Protocol: aws.String("sqs"), Endpoint: aws.String(prefix + name), Attributes: rawDelivery(),
		})
		return err
	}
	queues := make([]sqs.Queue, n)
	r.each("queues subscribed", len(queues), func(conn *sqs.Conn, i int) (err error) {
		if queues[i], err = conn.CreateQueue(fmt.Sprint("q", i), nil); err != nil {
			return err
		}
		return subscribe(fmt.Sprint("q", i))
	})
	wantCode(r, "one more subscription", subscribe("one-more"), "SubscriptionLimitExceeded")
	return queues
}

// countSubscriptions delivers from every partition of the widest topic to every subscription.
func countSubscriptions(r *countRun, values []int) {
	partitions := statedValues(r, "limits.partitions_per_queue:")[0]
	p := createSNSTopic(r, r.d.SNS(r), "wide", withPartitions(partitions))
	queues := r.subscribeQueues(p, values[0])
	var sent []string
	for written := r.written("sqsgate/sns/wide", partitions); !written(); {
		if len(sent) > 100*partitions {
			r.Fatalf("%d publications did not reach all partitions", len(sent))
		}
		sent = append(sent, strconv.Itoa(len(sent)))
		p.publish(sns.PublishInput{Message: &sent[len(sent)-1]})
	}
	r.each(fmt.Sprintf("queues with %d publications drained", len(sent)), len(queues), func(conn *sqs.Conn, i int) error {
		return drain(conn, queues[i], sent)
	})
}

// countNewProducerIDs delivers to every subscription of a topic with one partition, which needs far more new producer IDs
// than may be opening at a time.
func countNewProducerIDs(r *countRun, _ []int) {
	p := createSNSTopic(r, r.d.SNS(r), "new", withPartitions(1))
	queues := r.subscribeQueues(p, statedValues(r, "Subscriptions:")[0])
	p.publish(sns.PublishInput{Message: aws.String("first")})
	r.each("queues drained", len(queues), func(conn *sqs.Conn, i int) error {
		return drain(conn, queues[i], []string{"first"})
	})
}

func countFilterPolicy(r *countRun, values []int) {
	list := func(format string, n int) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(format, i)
		}
		return strings.Join(items, ",")
	}
	for i, policy := range []func(n int) string{ // in the order of the row
		func(size int) string {
			return `{"k0":["0","` + strings.Repeat("x", size-len(`{"k0":["0",""]}`)) + `"]}`
		},
		func(keys int) string { return "{" + list(`"k%d":["0"]`, keys) + "}" },
		func(combinations int) string { return `{"k0":[` + list(`"%d"`, combinations) + "]}" },
	} {
		a := rawDelivery()
		a["FilterPolicy"] = policy(values[i])
		p, q := r.subscribed(fmt.Sprint("filter", i), nil, a)
		p.publish(withAttributes(p, 0))
		p.publish(withAttributes(p, values[1]))
		testcheck.Must(r, drain(r.conn, sqs.NewQueue(*q.URL), []string{strconv.Itoa(values[1])}))
		q.WantNone(0)
		_, err := p.client.Subscribe(r.Context(), &sns.SubscribeInput{
			TopicArn: p.ARN, Protocol: aws.String("sqs"), Endpoint: aws.String(*q.arn() + "-other"), Attributes: attributes{"FilterPolicy": policy(values[i] + 1)},
		})
		wantCode(r, fmt.Sprint("a policy beyond ", values[i]), err, "InvalidParameter")
		if err != nil && !strings.Contains(err.Error(), "Filter") {
			r.Errorf("the error does not name the filter policy: %v", err)
		}
	}
}

func countTags(r *countRun, values []int) {
	p := createSNSTopic(r, r.d.SNS(r), "tagged", nil)
	tags := make([]types.Tag, values[0]+1)
	for i := range tags {
		tags[i] = types.Tag{Key: aws.String(fmt.Sprintf("%0128d", i)), Value: aws.String(strings.Repeat("v", 256))} // the longest allowed
	}
	_, err := p.client.TagResource(r.Context(), &sns.TagResourceInput{ResourceArn: p.ARN, Tags: tags[1:]})
	testcheck.Must(r, err)
	_, err = p.client.TagResource(r.Context(), &sns.TagResourceInput{ResourceArn: p.ARN, Tags: tags[:1]})
	wantCode(r, "one more tag", err, "TagLimitExceeded")
	out, err := p.client.ListTagsForResource(r.Context(), &sns.ListTagsForResourceInput{ResourceArn: p.ARN})
	testcheck.Must(r, err)
	if len(out.Tags) != values[0] {
		r.Errorf("the topic has %d tags, want %d", len(out.Tags), values[0])
	}
}
