package publisher_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
)

func TestGroupOfAMessage(t *testing.T) {
	for _, test := range []struct{ queue, ofPublisher, ofMessage, want string }{
		{"q.fifo", "", "", "default"},
		{"q.fifo", "fixed", "", "fixed"},
		{"q.fifo", "fixed", "own", "own"},
		{"q", "", "", ""},
		{"q", "fixed", "", "fixed"},
		{"q", "fixed", "own", "own"},
	} {
		bubble(t, func(t *testing.T, c *scripted) {
			p := c.open(publisher.Options{QueueURL: test.queue, GroupID: test.ofPublisher})
			_, err := p.Publish(t.Context(), publisher.Message{Body: "x", GroupID: test.ofMessage})
			testcheck.Must(t, err)

			got := c.all()[0].entries[0].MessageGroupId
			expectEqual(t, fmt.Sprintf("the group with %+v", test), aws.ToString(got), test.want)
			expectEqual(t, "the group is omitted", got == nil, test.want == "")
			expectEqual(t, "the attributes are omitted", c.all()[0].entries[0].MessageAttributes == nil, true)
		})
	}
}

func TestDeduplicationIDs(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		own := publisher.Message{Body: "x", DeduplicationID: "own"}
		fifo := c.open(publisher.Options{QueueURL: "q.fifo"})
		publishAll(t, fifo, slices.Values([]publisher.Message{own, {Body: "x"}, {Body: "x"}}))

		expectEqual(t, "the caller's ID", *c.all()[0].entries[0].MessageDeduplicationId, "own")
		equalBodies := c.all()[1].entries
		if id := *equalBodies[0].MessageDeduplicationId; id == *equalBodies[1].MessageDeduplicationId {
			t.Errorf("two messages have the ID %q, want different IDs", id)
		}

		_, err := c.open(publisher.Options{QueueURL: "q"}).Publish(t.Context(), own)
		expectIs(t, err, publisher.ErrNotFIFO)
	})
}

func TestInvalidMessageIsNotSent(t *testing.T) {
	withAttribute := func(text string) publisher.Message {
		value := types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &text}
		return publisher.Message{Body: "x", Attributes: map[string]types.MessageAttributeValue{"note": value}}
	}

	for _, test := range []struct {
		queue   string
		message publisher.Message
		want    string
	}{
		{"q", publisher.Message{Body: "\xff"}, "Body is not valid UTF-8"},
		{"q", publisher.Message{Body: "x", GroupID: "\xff"}, "GroupID is not valid UTF-8"},
		{"q.fifo", publisher.Message{Body: "x", DeduplicationID: "\xff"}, "DeduplicationID is not valid UTF-8"},
		{"q", publisher.Message{Body: "x", TraceHeader: "\xff"}, "TraceHeader is not valid UTF-8"},
		{"q", publisher.Message{Body: "x", TraceHeader: strings.Repeat("x", 64<<10+1)}, "TraceHeader has 65537 bytes"},
		{"q", withAttribute("\xff"), `attribute "note" is not valid UTF-8`},
		{"q", withAttribute(strings.Repeat("x", 1<<20-10)), "has 1048577 bytes"},
		{"q.fifo", publisher.Message{Body: "x", Delay: time.Second}, "Delay is not supported in a FIFO queue"},
		{"q", publisher.Message{Body: "x", Delay: -time.Second}, "Delay is -1s"},
		{"q", publisher.Message{Body: "x", Delay: 901 * time.Second}, "Delay is 15m1s"},
	} {
		bubble(t, func(t *testing.T, c *scripted) {
			_, err := c.open(publisher.Options{QueueURL: test.queue}).Publish(t.Context(), test.message)
			expectText(t, err, test.want)
			expectNotSent(t, err, true)
			c.expectBatches("")
		})
	}
}

func TestDelayIsRoundedUp(t *testing.T) {
	for delay, want := range map[time.Duration]int32{0: 0, time.Nanosecond: 1, time.Second: 1, 15 * time.Minute: 900} {
		bubble(t, func(t *testing.T, c *scripted) {
			_, err := c.open(publisher.Options{QueueURL: "q"}).Publish(t.Context(), publisher.Message{Body: "x", Delay: delay})
			testcheck.Must(t, err)
			expectEqual(t, "DelaySeconds for "+delay.String(), c.all()[0].entries[0].DelaySeconds, want)
		})
	}
}

func TestIteratorMayReuseAttributes(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		var text string
		buffer := make([]byte, 1)
		attributes := map[string]types.MessageAttributeValue{"text": {DataType: &text, StringValue: &text}, "bytes": {BinaryValue: buffer}}
		publishAll(t, c.open(publisher.Options{QueueURL: "q.fifo"}), generate(3, func(i int) publisher.Message {
			text = strconv.Itoa(i)
			copy(buffer, text)
			return publisher.Message{Body: text, Attributes: attributes}
		}))

		c.expectBatches("0 | 1 2")
		for _, e := range c.all()[1].entries {
			expectEqual(t, "the string attribute", *e.MessageAttributes["text"].StringValue, *e.MessageBody)
			expectEqual(t, "the type", *e.MessageAttributes["text"].DataType, *e.MessageBody)
			expectEqual(t, "the binary attribute", string(e.MessageAttributes["bytes"].BinaryValue), *e.MessageBody)
		}
	})
}
