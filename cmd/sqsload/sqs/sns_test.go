package sqs

import (
	"errors"
	"testing"
)

func TestPublish(t *testing.T) {
	x := &exchange{response: `<CreateTopicResponse><CreateTopicResult><TopicArn>arn:t</TopicArn></CreateTopicResult></CreateTopicResponse>`}
	c := serve(t, x)
	topic, err := c.CreateTopic("t", nil)
	if err != nil || topic.ARN != "arn:t" {
		t.Fatalf("CreateTopic = %+v, %v", topic, err)
	}
	if err := c.Publish(topic, []byte("hello")); !errors.Is(err, errResponse) {
		t.Errorf("a response without a MessageId: %v", err)
	}
	x.response = `<PublishResponse><PublishResult><MessageId>1</MessageId></PublishResult></PublishResponse>`
	const want = "Action=Publish&Version=2010-03-31&TopicArn=arn%3At&Message=hello"
	if err := c.Publish(topic, []byte("hello")); err != nil || x.action != "" || x.body != want {
		t.Errorf("Publish sent the target %q and %s: %v", x.action, x.body, err)
	}
}
