package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

const (
	// workers is how many batches of one queue are in flight. The source keeps a FIFO group with one of them.
	workers = 8
	// visibility is the visibility timeout of a batch at the source. It is below five minutes, so that
	// the target still deduplicates a FIFO message that is moved again after a crash.
	visibility = 2 * time.Minute
	// stepTimeout bounds sending a batch, and then settling it. Both end before its visibility timeout.
	stepTimeout = 45 * time.Second
)

var errInterrupted = errors.New("interrupted; no message was lost, and the same command continues the move")

// moveAll moves the messages of every queue. A queue that fails does not stop the others.
func moveAll(ctx context.Context, plan *migrate.Plan, source, target *endpoint, out io.Writer) error {
	var errs []error
	for _, q := range sourcesFirst(plan) {
		m := &move{name: q.Name, source: source, target: target}
		if err := m.run(ctx, out); ctx.Err() != nil {
			return errors.Join(append(errs, m.unsettled(err), errInterrupted)...)
		} else if err != nil {
			errs = append(errs, fmt.Errorf("queue %s: %w", q.Name, err))
		}
	}
	return errors.Join(errs...)
}

// sourcesFirst orders queues before their dead-letter queues, because the receives of a move count
// toward maxReceiveCount, and may send a message there.
func sourcesFirst(plan *migrate.Plan) []*migrate.Queue {
	depth := map[*migrate.Queue]int{}
	for _, q := range plan.Queues {
		// The bound ends a cycle of redrive policies.
		for next := q; next.DeadLetter != "" && depth[q] < len(plan.Queues); next = plan.Find(next.DeadLetter) {
			depth[q]++
		}
	}
	return slices.SortedStableFunc(slices.Values(plan.Queues), func(a, b *migrate.Queue) int { return depth[b] - depth[a] })
}

// move is the move of one queue.
type move struct {
	name           string
	source, target *endpoint
	progress       *progress
}

// unsettled returns the error of an interrupted move, unless it is only the interruption.
func (m *move) unsettled(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return nil
	}
	return fmt.Errorf("queue %s: %w", m.name, err)
}

func (m *move) run(ctx context.Context, out io.Writer) error {
	visible, hidden, err := m.source.counts(ctx, m.name)
	if err != nil {
		return err
	}
	if err := m.checkDistinct(ctx); err != nil {
		return err
	}
	m.progress = newProgress(out, m.name, visible+hidden)
	defer m.progress.finish()
	group, running := errgroup.WithContext(ctx)
	for range workers {
		group.Go(func() error { return m.drain(running) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if visible, hidden, err = m.source.counts(ctx, m.name); err == nil && visible+hidden > 0 {
		err = fmt.Errorf("the source still counts %d visible and %d in-flight or delayed messages; stop its consumers and run the command again", visible, hidden)
	}
	return err
}

// checkDistinct makes sure that two addresses do not lead to one queue, whose messages would
// circulate without end. It tags the target for a moment, and looks for the tag at the source.
func (m *move) checkDistinct(ctx context.Context) error {
	const key = "sqsimport"
	value, queueURL := rand.Text(), m.target.urls[m.name]
	if _, err := m.target.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: queueURL, Tags: map[string]string{key: value}}); err != nil {
		return err
	}
	tags, err := m.source.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: m.source.urls[m.name]})
	same := err == nil && tags.Tags[key] == value // a source without tags is another server
	_, err = m.target.UntagQueue(context.WithoutCancel(ctx), &sqs.UntagQueueInput{QueueUrl: queueURL, TagKeys: []string{key}})
	if same {
		return errors.New("the source and the target are the same queue")
	}
	return err
}

// drain moves batches until the source returns none. A batch that has begun is finished even if ctx ends.
func (m *move) drain(ctx context.Context) error {
	for ctx.Err() == nil {
		batch, err := m.source.ReceiveMessage(context.WithoutCancel(ctx), &sqs.ReceiveMessageInput{
			QueueUrl: m.source.urls[m.name], MaxNumberOfMessages: api.MaxBatchEntries, WaitTimeSeconds: 1, VisibilityTimeout: int32(visibility.Seconds()),
			MessageAttributeNames:       []string{"All"},
			MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
			AttributeNames:              []types.QueueAttributeName{types.QueueAttributeNameAll}, //nolint:staticcheck // older servers know only this member
		})
		if err != nil || len(batch.Messages) == 0 {
			return err
		}
		sent, sendErr := m.send(context.WithoutCancel(ctx), batch.Messages)
		if err := errors.Join(sendErr, m.settle(context.WithoutCancel(ctx), batch.Messages[:sent], batch.Messages[sent:])); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// send sends messages one after the other, and stops at the first failure, so that no message of a
// FIFO group overtakes another. It returns how many the target has confirmed.
func (m *move) send(ctx context.Context, messages []types.Message) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for i, message := range messages {
		in := &sqs.SendMessageInput{QueueUrl: m.target.urls[m.name], MessageBody: message.Body, MessageAttributes: message.MessageAttributes}
		if group := message.Attributes["MessageGroupId"]; group != "" {
			in.MessageGroupId = &group
		}
		if api.IsFIFOName(m.name) {
			// The original IDs may repeat in a backlog that is older than five minutes, and the
			// target would drop those messages.
			in.MessageDeduplicationId = message.MessageId
		}
		if trace := message.Attributes["AWSTraceHeader"]; trace != "" {
			in.MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: aws.String("String"), StringValue: &trace}}
		}
		if _, err := m.target.SendMessage(ctx, in); err != nil {
			return i, fmt.Errorf("message %q stays at the source: %w", aws.ToString(message.MessageId), err)
		}
	}
	return len(messages), nil
}

// settle deletes the sent messages at the source, and makes the others visible again.
func (m *move) settle(ctx context.Context, sent, unsent []types.Message) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	queueURL := m.source.urls[m.name]
	if len(sent) > 0 {
		in := &sqs.DeleteMessageBatchInput{QueueUrl: queueURL}
		for i, message := range sent {
			in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: aws.String(fmt.Sprint(i)), ReceiptHandle: message.ReceiptHandle})
		}
		out, err := m.source.DeleteMessageBatch(ctx, in)
		if err == nil && len(out.Failed) > 0 {
			err = errors.New(aws.ToString(out.Failed[0].Code))
		}
		if err != nil {
			return fmt.Errorf("up to %d messages are at the target, but could not be deleted at the source: %w", len(sent), err)
		}
		m.progress.add(len(sent))
	}
	// The last comes first, so that a FIFO group stays locked until all of them are visible.
	for _, message := range slices.Backward(unsent) {
		if _, err := m.source.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: queueURL, ReceiptHandle: message.ReceiptHandle}); err != nil {
			return fmt.Errorf("messages stay invisible at the source for %s: %w", visibility, err)
		}
	}
	return nil
}
