package mixed_test

import (
	"context"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
)

// worker receives and deletes the queue's messages through the SQS API.
type worker struct {
	life   *life
	ledger *ledger
	cancel func() // nil unless the worker runs
}

func (w *worker) start() {
	if w.cancel == nil {
		w.cancel = spawn(w.life.t.Context(), w.run)
	}
}

func (w *worker) stop() {
	if w.cancel != nil {
		w.cancel()
		w.cancel = nil
	}
}

func (w *worker) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := w.receiveAndDelete(ctx); err != nil {
			w.life.events.Notef("SQS worker: %v", err)
		}
		testcheck.Sleep(20 * time.Millisecond)
	}
}

func (w *worker) receiveAndDelete(ctx context.Context) error {
	l := w.life
	received, err := l.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: l.url, MaxNumberOfMessages: 10, WaitTimeSeconds: 20})
	if err != nil || len(received.Messages) == 0 {
		return err
	}

	in := &sqs.DeleteMessageBatchInput{QueueUrl: l.url}
	bodies := make(map[string]string) // by entry ID
	for i, m := range received.Messages {
		if err := w.ledger.noteDelivery(*m.Body, *m.MessageId); err != nil {
			l.t.Errorf("SQS worker: %v", err)
		}
		id := strconv.Itoa(i)
		bodies[id] = *m.Body
		in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: &id, ReceiptHandle: m.ReceiptHandle})
	}
	l.events.Notef("SQS worker: got %v", bodies)

	deleted, err := l.sqs.DeleteMessageBatch(ctx, in)
	if err != nil {
		return err
	}
	for _, entry := range deleted.Successful {
		w.ledger.noteCommit(bodies[*entry.Id])
	}
	return nil
}
