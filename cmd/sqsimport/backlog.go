package main

import (
	"context"
	"strconv"
	"sync"
	"time"

	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// maxLateBatches is how many consecutive batches of later arrivals end a worker. One would not do, because a queue
// need not deliver its oldest messages first.
const maxLateBatches = 10

// backlog tells the messages that a queue had when its move began from later arrivals, so that the move ends although
// producers still send. The SQS API has no offsets, counts are approximate, and timestamps can come from another clock than the
// start. So a message is a later arrival only if both the count and its timestamp say so.
type backlog struct {
	start time.Time // by the source's clock; zero if it is unknown

	mu   sync.Mutex
	left int // of the messages that were counted at the start
	late bool
}

// split divides a batch into the messages to move and the later arrivals. In a FIFO queue, those include the rest of
// their groups.
func (b *backlog) split(batch []types.Message, fifo bool) (due, late []types.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()

	stopped := make(map[string]bool)
	for _, message := range batch {
		group := message.Attributes["MessageGroupId"]
		if stopped[group] || (b.left <= 0 && b.sentLater(message)) {
			stopped[group] = fifo
			late = append(late, message)
			b.late = true
			continue
		}

		due = append(due, message)
		b.left--
	}
	return due, late
}

// sentLater reports whether a message has a timestamp after the start.
func (b *backlog) sentLater(message types.Message) bool {
	sent, err := strconv.ParseInt(message.Attributes["SentTimestamp"], 10, 64)
	return err == nil && !b.start.IsZero() && time.UnixMilli(sent).After(b.start)
}

// hasLate reports whether split has found a later arrival.
func (b *backlog) hasLate() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.late
}

// now returns the time of the server, rounded up to a second. It is zero if the server's responses have no date.
func (e *endpoint) now(ctx context.Context, queue string) (time.Time, error) {
	out, err := e.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: e.urls[queue], AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return time.Time{}, err
	}

	date, ok := awsmiddleware.GetServerTime(out.ResultMetadata)
	if !ok {
		return time.Time{}, nil
	}
	return date.Add(time.Second), nil
}
