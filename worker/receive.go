package worker

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// emptyDelay is the delay after an empty response that arrived well before the long
// polling time ended, as it does from a server that is shutting down.
const emptyDelay = 250 * time.Millisecond

// receive polls for messages until ctx ends. calls is the context for handling and
// settling them. An error stops the Worker.
func (w *Worker) receive(ctx, calls context.Context) error {
	var pause backoff
	attempt := rand.Text()
	for {
		n, err := w.reserve(ctx)
		if err != nil {
			return nil // stopped
		}
		requested := time.Now()
		list, err := w.poll(ctx, n, attempt, requested)
		w.admit(calls, list, n)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			if queueGone(err) {
				return fmt.Errorf("receiving from %s: %w", w.queue, err)
			}
			w.log.LogAttrs(ctx, slog.LevelWarn, "failed to receive messages", slog.Any("error", err))
			_ = pause.wait(ctx) // the next reserve sees that ctx has ended
			continue
		}
		pause = backoff{}
		attempt = rand.Text()
		if len(list) == 0 && time.Since(requested) < w.opts.Wait/2 {
			_ = sleep(ctx, emptyDelay) // as above
		}
	}
}

// poll calls ReceiveMessage once. If the response is lost, a FIFO queue returns the same
// messages to a retry with the same attempt ID. A sharded queue gets no ID, because such a
// receive waits for every shard, including those of a gateway that is lost.
func (w *Worker) poll(ctx context.Context, limit int, attempt string, requested time.Time) ([]*delivery, error) {
	q := w.state.Load()
	in := &sqs.ReceiveMessageInput{
		QueueUrl:                    &w.opts.QueueURL,
		MaxNumberOfMessages:         int32(limit), // 1-10
		WaitTimeSeconds:             int32(w.opts.Wait / time.Second),
		VisibilityTimeout:           int32(q.visibility / time.Second),
		MessageAttributeNames:       []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
	}
	if q.fifo && !q.sharded {
		in.ReceiveRequestAttemptId = &attempt
	}
	ctx, cancel := context.WithTimeout(ctx, w.opts.Wait+callTimeout)
	defer cancel()
	out, err := w.opts.Client.ReceiveMessage(ctx, in)
	if err != nil {
		return nil, err
	}
	received := time.Now()
	list := make([]*delivery, len(out.Messages))
	for i, m := range out.Messages {
		list[i] = &delivery{
			message:      newMessage(m, received, w.opts.Decode),
			handle:       aws.ToString(m.ReceiptHandle),
			requested:    requested,
			received:     received,
			queue:        *q,
			stopRenewing: make(chan struct{}),
			renewalsDone: make(chan struct{}),
		}
	}
	return list, nil
}
