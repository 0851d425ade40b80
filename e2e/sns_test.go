//go:build e2e

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/go-cmp/cmp"
)

func TestSNS(t *testing.T) {
	eachSurface(t, func(t *testing.T, d *Deployment) {
		for name, test := range map[string]func(*testing.T, *sns.Client, *Actions){
			"lifecycle": snsLifecycle, "fan-out": snsFanOut, "FIFO": snsFIFO, "dead letters": snsDeadLetters,
		} {
			t.Run(name, func(t *testing.T) { test(t, d.SNS(t), d.Actions(t, jsonProtocol)) })
		}
	})
}

// succeed returns the result of a call that must succeed.
func succeed[T any](result T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// envelope is the body of a message that is not delivered raw.
type envelope struct {
	Type, MessageID, SequenceNumber, TopicARN, Subject, Message string
	MessageAttributes                                           map[string]struct{ Type, Value string }
}

func envelopeOf(t *testing.T, m types.Message) (e envelope) {
	t.Helper()
	if err := json.Unmarshal([]byte(*m.Body), &e); err != nil {
		t.Fatalf("%v: %s", err, *m.Body)
	}
	return e
}

func kindOf(value string) map[string]snstypes.MessageAttributeValue {
	return map[string]snstypes.MessageAttributeValue{"kind": {DataType: aws.String("String"), StringValue: &value}}
}

// Every change is visible to the next request, whichever gateway serves it.
func snsLifecycle(t *testing.T, c *sns.Client, a *Actions) {
	ctx := t.Context()
	topic, q := createSNSTopic(t, c, "shared-name", attributes{"DisplayName": "first"}), a.Create(t, "shared-name")
	wantEqual(t, "ARN", *topic.ARN, "arn:aws:sns:us-east-1:000000000000:shared-name")
	wantEqual(t, "ARN of the repeated CreateTopic", createSNSTopic(t, c, "shared-name", nil).ARN, topic.ARN)
	listed := succeed(c.ListTopics(ctx, &sns.ListTopicsInput{}))(t).Topics
	if !slices.ContainsFunc(listed, func(l snstypes.Topic) bool { return *l.TopicArn == *topic.ARN }) {
		t.Errorf("the topic is not among the %d that are listed", len(listed))
	}

	tags := []snstypes.Tag{{Key: aws.String("team"), Value: aws.String("shop")}, {Key: aws.String("tier"), Value: aws.String("1")}}
	succeed(c.TagResource(ctx, &sns.TagResourceInput{ResourceArn: topic.ARN, Tags: tags}))(t)
	succeed(c.UntagResource(ctx, &sns.UntagResourceInput{ResourceArn: topic.ARN, TagKeys: []string{"tier", "absent"}}))(t)
	if tags = succeed(c.ListTagsForResource(ctx, &sns.ListTagsForResourceInput{ResourceArn: topic.ARN}))(t).Tags; len(tags) != 1 || *tags[0].Value != "shop" {
		t.Errorf("%d tags, want only team=shop", len(tags))
	}

	sub := topic.subscribe(q, nil)
	wantEqual(t, "ARN of the repeated Subscribe", topic.subscribe(q, attributes{"RawMessageDelivery": "false"}), sub)
	succeed(c.SetTopicAttributes(ctx, &sns.SetTopicAttributesInput{TopicArn: topic.ARN, AttributeName: aws.String("DisplayName"), AttributeValue: aws.String("<a> & b")}))(t)
	got := succeed(c.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: topic.ARN}))(t).Attributes
	wantEqual(t, "name and subscriptions", []string{got["DisplayName"], got["SubscriptionsConfirmed"]}, []string{"<a> & b", "1"})
	succeed(c.SetSubscriptionAttributes(ctx, &sns.SetSubscriptionAttributesInput{SubscriptionArn: sub, AttributeName: aws.String("FilterPolicy"), AttributeValue: aws.String(`{"kind":["a"]}`)}))(t)
	wantEqual(t, "subscription", succeed(c.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: sub}))(t).Attributes, map[string]string{
		"SubscriptionArn": *sub, "TopicArn": *topic.ARN, "Protocol": "sqs", "Endpoint": "arn:aws:sqs:us-east-1:000000000000:shared-name", "Owner": "000000000000",
		"SubscriptionPrincipal": "arn:aws:iam::000000000000:root", "PendingConfirmation": "false", "ConfirmationWasAuthenticated": "true",
		"RawMessageDelivery": "false", "FilterPolicy": `{"kind":["a"]}`, "FilterPolicyScope": "MessageAttributes",
	})
	if list := succeed(c.ListSubscriptionsByTopic(ctx, &sns.ListSubscriptionsByTopicInput{TopicArn: topic.ARN}))(t).Subscriptions; len(list) != 1 || *list[0].SubscriptionArn != *sub {
		t.Errorf("%d subscriptions, want only %s", len(list), *sub)
	}

	for range 2 {
		succeed(c.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: topic.ARN}))(t)
		succeed(c.Unsubscribe(ctx, &sns.UnsubscribeInput{SubscriptionArn: sub}))(t)
	}
	_, err := c.Publish(ctx, &sns.PublishInput{TopicArn: topic.ARN, Message: aws.String("m")})
	if !errors.As(err, new(*snstypes.NotFoundException)) {
		t.Errorf("publishing to the deleted topic: %v", err)
	}
	_, err = c.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: sub})
	wantCode(t, "subscription of the deleted topic", err, "NotFound")
	q.Send("the queue of the same name remains")
}

func snsFanOut(t *testing.T, c *sns.Client, a *Actions) {
	topic := createSNSTopic(t, c, "events", nil)
	wrapped, raw, large := a.Create(t, "wrapped"), a.Create(t, "raw"), a.Create(t, "large")
	topic.publish(sns.PublishInput{Message: aws.String("too early"), MessageAttributes: kindOf("order")})
	topic.subscribe(wrapped, nil)
	topic.subscribe(raw, attributes{"RawMessageDelivery": "true", "FilterPolicy": `{"kind":[{"prefix":"ord"}]}`})
	topic.subscribe(large, attributes{"RawMessageDelivery": "true", "FilterPolicyScope": "MessageBody", "FilterPolicy": `{"total":[{"numeric":[">",100]}]}`})

	const small = `{"total":5,"note":"é & <b>"}`
	first := topic.publish(sns.PublishInput{Message: aws.String(small), Subject: aws.String("New order"), MessageAttributes: kindOf("order"), MessageGroupId: aws.String("tenant")})
	wantEqual(t, "envelope", envelopeOf(t, wrapped.ReceiveOne()), envelope{
		Type: "Notification", MessageID: *first.MessageId, TopicARN: *topic.ARN, Subject: "New order", Message: small,
		MessageAttributes: map[string]struct{ Type, Value string }{"kind": {"String", "order"}},
	})
	m := raw.ReceiveOne()
	wantEqual(t, "raw message", fmt.Sprintln(*m.Body, len(m.MessageAttributes), aws.ToString(m.MessageAttributes["kind"].StringValue), m.Attributes["MessageGroupId"]), small+" 1 order tenant\n")

	batch := succeed(c.PublishBatch(t.Context(), &sns.PublishBatchInput{TopicArn: topic.ARN, PublishBatchRequestEntries: []snstypes.PublishBatchRequestEntry{
		{Id: aws.String("a"), Message: aws.String(`{"default":"other","sqs":"{\"total\":500}"}`), MessageStructure: aws.String("json")},
		{Id: aws.String("b"), Message: aws.String(`{"default":""}`), MessageStructure: aws.String("json"), MessageAttributes: kindOf("refund")},
	}}))(t)
	ids, texts := map[string]string{}, map[string]string{}
	for _, entry := range batch.Successful {
		ids[*entry.MessageId] = *entry.Id
	}
	for _, m := range wrapped.ReceiveAll(2) {
		e := envelopeOf(t, m)
		texts[ids[e.MessageID]] = e.Message
	}
	wantEqual(t, "batch", texts, map[string]string{"a": `{"total":500}`, "b": ""})
	wantEqual(t, "filtered by body", bodies(large.ReceiveAll(1)), []string{`{"total":500}`})

	// A later message that matches shows that the earlier ones were skipped.
	last := strings.Repeat("&", 256<<10-len("kindStringorder"))
	topic.publish(sns.PublishInput{Message: &last, MessageAttributes: kindOf("order")})
	wantEqual(t, "filtered by attribute", bodies(raw.ReceiveAll(1)), []string{abbreviate(last)})
}

func snsFIFO(t *testing.T, c *sns.Client, a *Actions) {
	topic := createSNSTopic(t, c, "ledger.fifo", attributes{"ContentBasedDeduplication": "true"})
	// The standard queue does not deduplicate, so it shows what the topic let through.
	ordered, standard := a.Create(t, "ledger.fifo"), a.Create(t, "ledger-copy")
	topic.subscribe(ordered, nil)
	topic.subscribe(standard, attributes{"RawMessageDelivery": "true"})
	var want []envelope
	for i := range 6 {
		in := sns.PublishInput{Message: aws.String(fmt.Sprint("entry ", i)), MessageGroupId: aws.String("account")}
		again := in
		if i%2 == 1 {
			in.MessageDeduplicationId = aws.String(fmt.Sprint("id-", i))
			again.MessageDeduplicationId, again.Message = in.MessageDeduplicationId, aws.String("another text")
		}
		first, repeat := topic.publish(in), topic.publish(again)
		wantEqual(t, "IDs of a duplicate", []*string{repeat.MessageId, repeat.SequenceNumber}, []*string{first.MessageId, first.SequenceNumber})
		if i > 0 && *first.SequenceNumber <= want[i-1].SequenceNumber {
			t.Errorf("sequence number %s follows %s", *first.SequenceNumber, want[i-1].SequenceNumber)
		}
		want = append(want, envelope{Type: "Notification", MessageID: *first.MessageId, SequenceNumber: *first.SequenceNumber, TopicARN: *topic.ARN, Message: *in.Message})
	}
	var got []envelope
	for range want {
		m := ordered.ReceiveOne()
		wantEqual(t, "group", m.Attributes["MessageGroupId"], "account")
		got = append(got, envelopeOf(t, m))
		ordered.Delete(m)
	}
	wantEqual(t, "FIFO queue", got, want)
	wantEqual(t, "standard queue", slices.Sorted(slices.Values(bodies(standard.ReceiveAll(6)))), []string{"entry 0", "entry 1", "entry 2", "entry 3", "entry 4", "entry 5"})
}

func snsDeadLetters(t *testing.T, c *sns.Client, a *Actions) {
	topic := createSNSTopic(t, c, "uploads", nil)
	q, dead := a.Create(t, "uploads", attributes{"MaximumMessageSize": "1024"}), a.Create(t, "uploads-dead")
	topic.subscribe(q, attributes{"RawMessageDelivery": "true", "RedrivePolicy": `{"deadLetterTargetArn":"` + dead.Attributes()["QueueArn"] + `"}`})
	large := strings.Repeat("x", 1025)
	topic.publish(sns.PublishInput{Message: &large})
	wantEqual(t, "larger than the queue's MaximumMessageSize", *q.ReceiveOne().Body, large)
	succeed(a.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: q.URL}))(t)
	topic.publish(sns.PublishInput{Message: aws.String("no queue")})
	wantEqual(t, "the queue is deleted", *dead.ReceiveOne().Body, "no queue")
}
