package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// fallbackVisibility replaces a queue's visibility timeout of 0, which would break
// ordering and cause endless duplicates.
const fallbackVisibility = 30 * time.Second

// errAttributes reports a queue attribute that cannot be parsed.
var errAttributes = errors.New("invalid queue attribute")

// queueState holds the queue attributes that the Worker uses.
type queueState struct {
	arn        string
	fifo       bool
	sharded    bool // FIFO queues only
	visibility time.Duration

	maxReceives   int    // 0 = no redrive policy
	deadLetterARN string // as last read
	// policyPending is set in a delivery's copy if SQS may not have applied the declared policy yet.
	policyPending bool
}

// receivesSingly reports whether a receive must fetch only one message. In a larger batch, each
// failure of a group's first message would use up a receive of its successors too.
func (q queueState) receivesSingly() bool { return q.fifo && q.maxReceives > 0 }

// usesAttemptIDs reports whether receives have an attempt ID. If a response is lost, a FIFO queue returns the same
// messages to a retry with the same ID. A sharded queue gets no ID, because such a receive waits for every shard,
// including those of a gateway that is lost.
func (q queueState) usesAttemptIDs() bool { return q.fifo && !q.sharded }

// lastReceive reports whether the next receive moves a message with this receive count
// to the dead-letter queue. before is the queue's state when the message was requested.
// If the count was already above maxReceiveCount then, the queue does not move the
// message: the dead-letter queue is missing or rejects it, or this is a dead-letter queue
// with its own policy, where the count continues from the source queue.
func (q queueState) lastReceive(count int, before queueState) bool {
	return q.maxReceives > 0 && count >= q.maxReceives && !before.beyond(count)
}

// beyond reports whether a message with this receive count should have been moved
// instead of received.
func (q queueState) beyond(count int) bool {
	return q.maxReceives > 0 && count > q.maxReceives && !q.policyPending
}

// attributes fetches the queue's attributes.
func (w *Worker) attributes(ctx context.Context) (queueState, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	out, err := w.opts.Client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &w.opts.QueueURL, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return queueState{}, fmt.Errorf("reading the attributes of %s: %w", w.queue, err)
	}
	return readAttributes(w.opts, out.Attributes)
}

// isSharded reports whether the queue is a sqsgate queue with several shards. The attribute is returned only
// by name, and other servers reject the name.
func (w *Worker) isSharded(ctx context.Context) (bool, error) {
	const name = "YdbShards"
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	out, err := w.opts.Client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &w.opts.QueueURL, AttributeNames: []types.QueueAttributeName{name},
	})
	switch {
	case err == nil:
		shards := out.Attributes[name]
		return shards != "" && shards != "1", nil
	case permanent(err):
		return false, nil
	}
	return false, fmt.Errorf("reading the attribute %s of %s: %w", name, w.queue, err)
}

func readAttributes(o Options, values map[string]string) (queueState, error) {
	q := queueState{
		arn:        values[string(types.QueueAttributeNameQueueArn)],
		fifo:       values[string(types.QueueAttributeNameFifoQueue)] == "true" || strings.HasSuffix(o.QueueURL, ".fifo"),
		visibility: o.Visibility,
	}
	if text := values[string(types.QueueAttributeNameVisibilityTimeout)]; q.visibility == 0 && text != "" {
		seconds, err := strconv.Atoi(text)
		if err != nil || seconds < 0 || seconds > int(maxLease/time.Second) {
			return queueState{}, fmt.Errorf("%w: VisibilityTimeout %q", errAttributes, text)
		}
		q.visibility = time.Duration(seconds) * time.Second
	}
	if q.visibility == 0 {
		q.visibility = fallbackVisibility
	}

	policy, err := parseRedrive(values[string(types.QueueAttributeNameRedrivePolicy)])
	if err != nil {
		return queueState{}, err
	}
	q.maxReceives = policy.maxReceives
	q.deadLetterARN = policy.targetARN
	return q, nil
}

// refresh fetches the attributes periodically. It fails only if the queue no longer
// exists; after other errors the last known attributes stay in use.
func (w *Worker) refresh(ctx context.Context) error {
	ticker := time.NewTicker(w.opts.Refresh)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		q, err := w.attributes(ctx)
		switch {
		case err == nil:
			q.sharded = w.state.Load().sharded
			if w.policyPending(time.Now()) {
				q.maxReceives = w.opts.MaxAttempts
			}
			w.state.Store(&q)
			w.returnIfAllStuck(ctx) // The redrive policy may be gone.
		case ctx.Err() != nil:
			return nil
		case queueGone(err):
			return err
		default:
			w.log.LogAttrs(ctx, slog.LevelWarn, "failed to refresh queue attributes", slog.Any("error", err))
		}
	}
}

func (w *Worker) deleteCall(ctx context.Context, batch []change) (map[string]*entryError, error) {
	entries := make([]types.DeleteMessageBatchRequestEntry, len(batch))
	for i, e := range batch {
		entries[i] = types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: &e.handle}
	}
	out, err := w.opts.Client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: &w.opts.QueueURL, Entries: entries})
	if err != nil {
		return nil, err
	}
	return failures(out.Failed), nil
}

func (w *Worker) visibilityCall(ctx context.Context, batch []change) (map[string]*entryError, error) {
	entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(batch))
	for i, e := range batch {
		entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{
			Id: aws.String(strconv.Itoa(i)), ReceiptHandle: &e.handle, VisibilityTimeout: e.seconds,
		}
	}
	out, err := w.opts.Client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{
		QueueUrl: &w.opts.QueueURL, Entries: entries,
	})
	if err != nil {
		return nil, err
	}
	return failures(out.Failed), nil
}

func failures(list []types.BatchResultErrorEntry) map[string]*entryError {
	failed := make(map[string]*entryError, len(list))
	for _, f := range list {
		failed[aws.ToString(f.Id)] = failedEntry(f)
	}
	return failed
}
