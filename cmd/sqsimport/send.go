package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/gateway/api"
)

// errEncoded is the rejection of a binary or compressed body. A send would store its base64 as plain text.
var errEncoded = errors.New("SendMessage cannot keep its BodyEncoding")

// errNoGroup is the rejection of a FIFO message that was received without its group, as GoAWS delivers it.
var errNoGroup = errors.New("the source does not report its MessageGroupId; consume it at the source")

// isRejection reports whether the error of a send concerns only its message.
func isRejection(err error) bool {
	return errors.Is(err, errEncoded) || errors.Is(err, errNoGroup) || hasCode(err, "InvalidParameterValue", "InvalidMessageContents", "MissingParameter")
}

// delivery is a received message on its way to the target.
type delivery struct {
	message   types.Message
	confirmed bool
	inDoubt   bool // an attempt that was not confirmed may have stored the message
	rejection error
}

func (d *delivery) group() string { return d.message.Attributes["MessageGroupId"] }

func (d *delivery) noteFailure(err error) { d.inDoubt = d.inDoubt || hasUnknownResult(err) }

// watchAttempts notes the failures that the SDK hides by retrying a request.
func (d *delivery) watchAttempts(o *sqs.Options) {
	o.Retryer = watchingRetryer{o.Retryer, d}
}

type watchingRetryer struct {
	aws.Retryer
	delivery *delivery
}

// IsErrorRetryable is called after each failed attempt but the last.
func (r watchingRetryer) IsErrorRetryable(err error) bool {
	r.delivery.noteFailure(err)
	return r.Retryer.IsErrorRetryable(err)
}

// send sends messages in order. It returns those that the target has confirmed, and keeps the others.
func (m *move) send(ctx context.Context, messages []types.Message) (sent []types.Message, failure error) {
	if len(messages) > 0 {
		failure = m.checkTarget()
	}

	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for len(messages) > 0 {
		batch := m.nextBatch(messages)
		messages = messages[len(batch):]
		if failure == nil && len(batch) > 1 {
			failure = m.sendBatch(ctx, batch)
		}

		// What the batch has not confirmed is sent message by message. The SDK retries only whole requests, and a
		// throttled target has room for a message sooner than for a batch.
		for _, d := range batch {
			if failure == nil && !d.confirmed && !m.isBlocked(d.message) {
				failure = m.sendAlone(ctx, d)
			}
			m.order.noteSend(d)
			if d.inDoubt {
				m.doubtful.Add(1)
			}

			if d.confirmed {
				sent = append(sent, d.message)
			} else if m.keep(d.message, d.rejection) > maxKept && failure == nil {
				failure = errTooManyKept
			}
		}
	}
	return sent, failure
}

// sendAlone sends one message, and records the result in d. It returns an error that must end the move.
func (m *move) sendAlone(ctx context.Context, d *delivery) error {
	err := m.sendMessage(ctx, d)
	switch {
	case err == nil:
		d.confirmed = true
	case isRejection(err):
		d.rejection = err
	default:
		d.noteFailure(err)
		return err
	}
	return nil
}

func (m *move) sendMessage(ctx context.Context, d *delivery) error {
	if encoding := d.message.Attributes["BodyEncoding"]; encoding != "" {
		return fmt.Errorf("%w %.64q; consume it at the source", errEncoded, encoding)
	}

	e := m.entry(d.message)
	_, err := m.target.SendMessage(ctx, &sqs.SendMessageInput{
		QueueUrl: m.target.urls[m.name], MessageBody: e.MessageBody, MessageAttributes: e.MessageAttributes,
		MessageGroupId: e.MessageGroupId, MessageDeduplicationId: e.MessageDeduplicationId, MessageSystemAttributes: e.MessageSystemAttributes,
	}, asMigration, d.watchAttempts)

	switch {
	case m.fifo && e.MessageGroupId == nil && hasCode(err, "MissingParameter"):
		return errNoGroup
	case isRejection(err) && strings.Contains(err.Error(), "Number of message attributes"):
		return fmt.Errorf("%w; a target with the same release as this command accepts %d in a migration", err, api.MaxMigratedAttributes)
	}
	return err
}

// entry returns what is sent for a received message, without an Id.
func (m *move) entry(message types.Message) types.SendMessageBatchRequestEntry {
	e := types.SendMessageBatchRequestEntry{MessageBody: message.Body, MessageAttributes: message.MessageAttributes}
	if group := message.Attributes["MessageGroupId"]; group != "" {
		e.MessageGroupId = &group
	}
	if m.fifo {
		e.MessageDeduplicationId = new(m.identify(message))
	}
	if trace := message.Attributes[api.TraceHeader]; trace != "" {
		e.MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{api.TraceHeader: {DataType: new("String"), StringValue: &trace}}
	}
	return e
}
