package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/gateway/api"
)

const (
	// maxBatchBytes bounds the messages of a SendMessageBatch request. Larger batches would gain nothing at a partition's
	// default write speed, and those of maxWorkers would be throttled.
	maxBatchBytes = 64 << 10
	// maxSafeMetadata is the size of attributes and trace header that certainly fits into YDB's limit for metadata,
	// beside the IDs. More can need a codec that the target's topic does not allow.
	maxSafeMetadata = 2560
)

var errOvertaken = errors.New("the target has stored a later message of its FIFO group in the same batch")

// nextBatch returns the first messages, as far as they can share a request. That is at least one.
func (m *move) nextBatch(messages []types.Message) []*delivery {
	var batch []*delivery
	size := 0
	for i, message := range messages {
		e := asSendEntry(m.entry(message))
		size += e.Size()
		shares := size <= maxBatchBytes && message.Attributes["BodyEncoding"] == "" && !m.isBlocked(message)
		if m.fifo {
			// The entries of a batch fail separately, so none may fail unless the later ones do too. A target of an earlier
			// release rejects all that exceed ten attributes.
			couldOvertake := i > 0 && exceedsTen(messages[i-1]) && !exceedsTen(message)
			shares = shares && !couldOvertake && m.willAccept(e)
		}

		if shares || i == 0 {
			batch = append(batch, &delivery{message: message})
		}
		if !shares {
			break
		}
	}
	return batch
}

// exceedsTen reports whether a message has more attributes than SQS allows in a send.
func exceedsTen(message types.Message) bool {
	return len(message.MessageAttributes) > api.MaxMessageAttributes
}

// willAccept reports whether a message is known to meet the rules of the target's FIFO queue.
func (m *move) willAccept(e *api.SendEntry) bool {
	metadata := e.Size() - len(e.Body)
	for _, a := range e.SystemAttributes {
		metadata += len(a.Value)
	}
	const framing = 12 // of a stored attribute
	metadata += framing * len(e.Attributes)

	rules := api.SendRules{FIFO: true, MaxBytes: m.maxBytes, Migration: true}
	return metadata <= maxSafeMetadata && api.CheckSend(e, rules, true) == nil
}

// asSendEntry returns an entry as a gateway would parse it.
func asSendEntry(in types.SendMessageBatchRequestEntry) *api.SendEntry {
	text := func(s *string) api.Text { return api.Text{Value: aws.ToString(s), Set: s != nil} }
	attribute := func(name string, dataType, stringValue *string, binaryValue []byte) api.Attribute {
		return api.Attribute{
			Name: name, DataType: aws.ToString(dataType), Value: append([]byte(aws.ToString(stringValue)), binaryValue...),
			HasString: stringValue != nil, HasBinary: binaryValue != nil,
		}
	}

	e := &api.SendEntry{Body: []byte(aws.ToString(in.MessageBody)), GroupID: text(in.MessageGroupId), DeduplicationID: text(in.MessageDeduplicationId)}
	for name, a := range in.MessageAttributes {
		converted := attribute(name, a.DataType, a.StringValue, a.BinaryValue)
		converted.HasList = len(a.StringListValues)+len(a.BinaryListValues) > 0
		e.Attributes = append(e.Attributes, converted)
	}
	for name, a := range in.MessageSystemAttributes {
		e.SystemAttributes = append(e.SystemAttributes, attribute(name, a.DataType, a.StringValue, a.BinaryValue))
	}
	return e
}

// sendBatch makes one attempt to send a batch, and records the results in it. It returns only errOvertaken, which needs
// a change of the target's rules during the move.
func (m *move) sendBatch(ctx context.Context, batch []*delivery) error {
	in := &sqs.SendMessageBatchInput{QueueUrl: m.target.urls[m.name]}
	for i, d := range batch {
		e := m.entry(d.message)
		e.Id = new(strconv.Itoa(i))
		in.Entries = append(in.Entries, e)
	}

	out, err := m.target.SendMessageBatch(ctx, in, asMigration, func(o *sqs.Options) { o.RetryMaxAttempts = 1 })
	if err != nil {
		for _, d := range batch {
			d.noteFailure(err)
		}
		return nil
	}

	for i, d := range batch {
		d.confirmed = slices.ContainsFunc(out.Successful, func(r types.SendMessageBatchResultEntry) bool { return aws.ToString(r.Id) == *in.Entries[i].Id })
		d.inDoubt = !d.confirmed && !slices.ContainsFunc(out.Failed, func(r types.BatchResultErrorEntry) bool {
			return aws.ToString(r.Id) == *in.Entries[i].Id && (r.SenderFault || aws.ToString(r.Code) == "RequestThrottled")
		})
	}
	for i, d := range batch {
		overtakes := func(later *delivery) bool { return later.confirmed && later.group() == d.group() }
		if m.fifo && !d.confirmed && slices.ContainsFunc(batch[i+1:], overtakes) {
			return fmt.Errorf("message %q was rejected, but %w", aws.ToString(d.message.MessageId), errOvertaken)
		}
	}
	return nil
}
