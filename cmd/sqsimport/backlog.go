package main

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const (
	// maxLateBatches is how many consecutive batches of the newest arrivals end a worker. One would not do, because a queue
	// need not deliver its oldest messages first.
	maxLateBatches = 10
	// maxLate bounds the later arrivals that a move holds, and those that it receives in a row. It is below the
	// limit of SQS on messages in flight.
	maxLate = 100_000
)

// backlog tells the messages that a queue had when its move began from later arrivals, so that the move ends although
// producers still send. The SQS API has no offsets, counts are approximate, and timestamps can come from another clock than the
// start. So a message is a later arrival only if both the count and its timestamp say so.
type backlog struct {
	start time.Time // by the source's clock; zero if it is unknown
	began time.Time // the same moment by the local clock

	mu   sync.Mutex
	left int // of the messages that were counted at the start
	late bool
	// advanced is when the latest due messages were finished, by the source's clock. lateSince counts the later
	// arrivals that were received after that.
	advanced  time.Time
	lateSince int
}

// split divides a batch into the messages to move and the later arrivals. In a FIFO queue, those include the rest of
// their groups.
func (b *backlog) split(batch []types.Message, fifo bool) (due, late []types.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()

	stopped := make(map[string]bool)
	for _, message := range batch {
		group := message.Attributes["MessageGroupId"]
		if stopped[group] || (b.left <= 0 && sentAfter(message, b.start)) {
			stopped[group] = fifo
			late = append(late, message)
			b.late = true
			b.lateSince++
			continue
		}

		due = append(due, message)
		b.left--
	}
	return due, late
}

// remaining returns how many of the counted messages have not been received.
func (b *backlog) remaining() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.left
}

// advance records that due messages have been finished.
func (b *backlog) advance() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanced = b.start.Add(time.Since(b.began))
	b.lateSince = 0
}

// caughtUp reports whether later arrivals were all sent after the latest advance. Earlier ones say nothing about what is
// left, because a FIFO group whose batch is finished takes its turn behind the groups that have arrived by then.
func (b *backlog) caughtUp(late []types.Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !slices.ContainsFunc(late, func(message types.Message) bool { return !sentAfter(message, b.advanced) })
}

// overrun reports whether too many later arrivals have come in a row.
func (b *backlog) overrun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lateSince > maxLate
}

// sentAfter reports whether a message has a timestamp after a time, which is zero if it is unknown.
func sentAfter(message types.Message, t time.Time) bool {
	sent, err := strconv.ParseInt(message.Attributes["SentTimestamp"], 10, 64)
	return err == nil && !t.IsZero() && time.UnixMilli(sent).After(t)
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
