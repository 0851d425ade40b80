package publisher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/liblog"
)

const defaultMaxInFlight = 8

// SQS is the part of the SQS API that a Publisher uses. *sqs.Client implements it. All
// methods must be safe for concurrent use and return when their context ends.
type SQS interface {
	// SendMessageBatch durably stores every entry that it reports as successful.
	SendMessageBatch(context.Context, *sqs.SendMessageBatchInput, ...func(*sqs.Options)) (*sqs.SendMessageBatchOutput, error)
	// GetQueueUrl is called only to look up Options.QueueName.
	GetQueueUrl(context.Context, *sqs.GetQueueUrlInput, ...func(*sqs.Options)) (*sqs.GetQueueUrlOutput, error)
}

// Options configures a Publisher.
type Options struct {
	// Client is the SQS client. It is required.
	Client SQS

	// QueueURL or QueueName identifies the queue; set exactly one of them. The queue is a
	// FIFO queue if its name ends in ".fifo".
	QueueURL  string
	QueueName string

	// GroupID is the group of the messages that have no GroupID of their own. The default is
	// "default" in a FIFO queue, and no group in a standard queue.
	GroupID string

	// MaxInFlight is the maximum number of concurrent requests. The default is 8.
	MaxInFlight int

	// Logger gets a warning about failures that are retried, at most every ten seconds. The default is
	// [slog.Default]. To log nothing, pass a logger with [slog.DiscardHandler].
	Logger *slog.Logger
}

func (o Options) withDefaults() Options {
	o.MaxInFlight = cmp.Or(o.MaxInFlight, defaultMaxInFlight)
	o.Logger = liblog.OrDefault(o.Logger)
	return o
}

func (o Options) validate() error {
	switch {
	case o.Client == nil:
		return errors.New("Options.Client is required")
	case (o.QueueURL == "") == (o.QueueName == ""):
		return errors.New("set exactly one of Options.QueueURL and Options.QueueName")
	case !utf8.ValidString(o.GroupID):
		return errors.New("Options.GroupID is not valid UTF-8")
	case o.MaxInFlight < 0:
		return fmt.Errorf("Options.MaxInFlight is %d, but must not be negative", o.MaxInFlight)
	}
	return nil
}
