package load

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/sqs"
)

// maxMaxReceives is the largest maxReceiveCount of a redrive policy.
const maxMaxReceives = 1000

// deadLetterName returns the name of a queue's dead-letter queue.
func deadLetterName(queue string) string {
	if base, fifo := strings.CutSuffix(queue, ".fifo"); fifo {
		return base + "-dlq.fifo"
	}
	return queue + "-dlq"
}

// prepareDeadLetterQueue creates a dead-letter queue, and returns the redrive policy that points to it.
func (r *run) prepareDeadLetterQueue(conn *sqs.Conn, name string, attributes map[string]string) (policy string, err error) {
	queue, err := r.openQueue(conn, name, attributes)
	if err != nil {
		return "", err
	}
	r.deadLetterQueues = append(r.deadLetterQueues, queue)
	var out struct{ Attributes struct{ QueueArn string } }
	if err := conn.Call("GetQueueAttributes", map[string]any{"QueueUrl": queue.URL, "AttributeNames": []string{"QueueArn"}}, &out); err != nil {
		return "", fmt.Errorf("getting the ARN of queue %s: %w", name, err)
	}
	text, err := json.Marshal(map[string]any{"deadLetterTargetArn": out.Attributes.QueueArn, "maxReceiveCount": r.options.MaxReceives})
	return string(text), err
}

// collectDeadLetters drains the dead-letter queue on a connection of its own until stop is called.
func (r *run) collectDeadLetters(ctx context.Context) (stop func()) {
	if r.options.MaxReceives == 0 {
		return func() {}
	}
	w := newWorker(r, r.options.connectionLimit)
	w.queues = r.deadLetterQueues
	r.collector = w
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for pause(ctx, w.timer, time.Now().Add(w.backoff)) {
			w.takeDeadLetters()
		}
		_ = w.conn.Close() // no request is in flight
	}()
	return func() {
		cancel()
		w.conn.Interrupt()
		<-done
	}
}

// takeDeadLetters receives from the dead-letter queue, records the messages and deletes them.
func (w *worker) takeDeadLetters() {
	var err error
	w.incoming, err = w.conn.Receive(w.queue(), batchSize, time.Second, w.incoming[:0])
	now := time.Now()
	if err != nil {
		w.failed(callDeadLetter, err, now)
		return
	}
	w.responded(callDeadLetter, now)

	var due []time.Time
	w.identify(func(n parsedBody, ours bool) {
		if ours {
			w.run.ledger.DeadLettered(n.id, now)
			due = append(due, n.due)
		}
	})
	if len(w.incoming) == 0 {
		return
	}

	w.meter.delivered(callDeadLetter, due, now)
	rejected, err := w.conn.DeleteBatch(w.queue(), w.incoming)
	if err != nil {
		w.failed(callDeadLetter, err, time.Now())
		return
	}
	for _, r := range rejected {
		w.meter.failed(callDeadLetter, r.Code, time.Now())
	}
}
