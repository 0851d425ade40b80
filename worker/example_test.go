package worker_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/codec"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/worker"
)

// This example consumes a standard queue. In a real program, take ctx from
// signal.NotifyContext so that an interrupt shuts the Worker down gracefully.
func Example() {
	client, url, done := exampleQueue("orders", "book", "pen")
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	orders := make(chan string, 2)
	w, err := worker.New(worker.Options{
		Client:   client, // an *sqs.Client
		QueueURL: url,
		Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			orders <- m.Body
			return worker.Ack()
		},
		Concurrency: 4,
		Logger:      slog.Default(), // without it, only warnings and errors are logged
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	go func() {
		a, b := <-orders, <-orders
		fmt.Println(min(a, b), max(a, b))
		stop()
	}()
	if err := w.Run(ctx); err != nil {
		fmt.Println(err)
	}
	// Output: book pen
}

// Decode decompresses a message from a Topic API writer. This handler drops messages
// that can never be decoded. To move them to the dead-letter queue instead, return Retry
// until they run out of receives.
func ExampleMessage_Decode() {
	client, url, done := exampleQueue("events", gzipped(`{"kind":"created","id":7}`))
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	w, err := worker.New(worker.Options{
		Client: client, QueueURL: url,
		Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			data, err := m.Decode()
			if errors.Is(err, codec.ErrCorrupted) || errors.Is(err, codec.ErrTooLarge) {
				return worker.Drop()
			}
			if err != nil { // an unknown encoding, which a later version may support
				return worker.RetryAfter(10 * time.Minute)
			}
			var event struct{ Kind string }
			if json.Unmarshal(data, &event) != nil {
				return worker.Drop()
			}
			fmt.Println(m.BodyEncoding, event.Kind)
			stop()
			return worker.Ack()
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := w.Run(ctx); err != nil {
		fmt.Println(err)
	}
	// Output: gzip created
}

// In a FIFO queue the messages of a group are handled in order. While one waits for a
// retry, the rest of its group waits too, but other groups continue.
func Example_fifo() {
	client, url, done := exampleQueue("account.fifo", "open", "deposit", "close")
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	w, err := worker.New(worker.Options{
		Client: client, QueueURL: url,
		Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			fmt.Println(m.GroupID, m.Body)
			switch {
			case m.Body == "deposit" && m.ReceiveCount == 1:
				return worker.RetryAfter(time.Second)
			case m.Body == "close":
				stop()
			}
			return worker.Ack()
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := w.Run(ctx); err != nil {
		fmt.Println(err)
	}
	// Output:
	// group open
	// group deposit
	// group deposit
	// group close
}

// A BatchHandler gets several messages of a FIFO group, and returns how many it has finished.
// The outcome applies to the next message.
func ExampleBatchHandler() {
	client, url, done := exampleQueue("account.fifo", "open", "deposit", "close")
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	w, err := worker.New(worker.Options{
		Client: client, QueueURL: url,
		BatchHandler: func(_ context.Context, batch []worker.Message) (int, worker.Outcome) {
			for i, m := range batch {
				if m.Body == "deposit" && m.ReceiveCount == 1 {
					fmt.Println(m.Body, "failed")
					return i, worker.Retry()
				}
				fmt.Println(m.Body)
				if m.Body == "close" {
					stop()
				}
			}
			return len(batch), worker.Ack()
		},
	})
	check(err)
	check(w.Run(ctx))
	// Output:
	// open
	// deposit failed
	// deposit
	// close
}

// A BulkHandler gets many messages of any queue, and returns an outcome for each. This one
// stores the valid numbers in one step, and drops the other message.
func ExampleBulkHandler() {
	client, url, done := exampleQueue("readings", "17", "broken", "4")
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	insert := func(_ context.Context, rows []int) error {
		defer stop()
		slices.Sort(rows)
		fmt.Println("inserting", rows)
		return nil
	}

	w, err := worker.New(worker.Options{
		Client: client, QueueURL: url,
		BulkSize: 3, // hundreds in a real program
		BulkWait: 10 * time.Second,
		BulkHandler: func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := slices.Repeat([]worker.Outcome{worker.Ack()}, len(batch))
			var rows []int
			for i, m := range batch {
				row, err := strconv.Atoi(m.Body)
				if err != nil {
					outcomes[i] = worker.Drop()
					continue
				}
				rows = append(rows, row)
			}

			if err := insert(ctx, rows); err != nil {
				return slices.Repeat([]worker.Outcome{worker.Wait(err)}, len(batch))
			}
			return outcomes
		},
	})
	check(err)
	check(w.Run(ctx))
	// Output: inserting [4 17]
}

// This Worker finds its queue by name, and declares a redrive policy. A message that fails
// three times moves to the dead-letter queue, which must already exist.
func Example_deadLetterQueue() {
	client, _, done := exampleQueue("orders", "book")
	defer done()
	ctx := context.Background()
	dead, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("failed-orders")})
	check(err)

	w, err := worker.New(worker.Options{
		Client:          client,
		QueueName:       "orders",
		MaxAttempts:     3,
		DeadLetterQueue: "failed-orders",
		Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			fmt.Println("attempt", m.ReceiveCount)
			return worker.Retry()
		},
	})
	check(err)
	go func() { check(w.Run(ctx)) }()

	out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: dead.QueueUrl, WaitTimeSeconds: 20})
	check(err)
	check(w.Close())
	for _, m := range out.Messages {
		fmt.Println("dead letter:", *m.Body)
	}
	// Output:
	// attempt 1
	// attempt 2
	// attempt 3
	// dead letter: book
}

// HandlerTimeout cancels a handler that takes too long. Its outcome is applied as usual.
func Example_handlerTimeout() {
	client, url, done := exampleQueue("reports", "annual")
	defer done()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	w, err := worker.New(worker.Options{
		Client:         client,
		QueueURL:       url,
		Concurrency:    1,
		HandlerTimeout: 10 * time.Millisecond,
		Handler: func(ctx context.Context, _ worker.Message) worker.Outcome {
			defer stop()
			select {
			case <-time.After(time.Hour): // the job
				return worker.Ack()
			case <-ctx.Done():
				fmt.Println(context.Cause(ctx))
				return worker.RetryAfter(time.Minute)
			}
		},
	})
	check(err)
	check(w.Run(ctx))
	// Output: the handler has timed out
}

// gzipped is what a Topic API writer with codec gzip sends.
type gzipped string

func (g gzipped) record() (codec.Record, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := z.Write([]byte(g))
	err = errors.Join(err, z.Close())
	return codec.Record{Codec: codec.Gzip, Data: b.Bytes()}, err
}

// exampleQueue starts a gateway in memory with a queue that holds messages: texts
// sent through SQS, and what a Topic API writer has compressed.
func exampleQueue(name string, messages ...any) (client *sqs.Client, url string, done func()) {
	g, err := testgateway.Open(testgateway.Options{})
	check(err)
	client = g.Client
	ctx := context.Background()
	in := &sqs.CreateQueueInput{QueueName: &name}
	fifo := name == "account.fifo"
	if fifo {
		in.Attributes = map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
	}
	out, err := client.CreateQueue(ctx, in)
	check(err)
	for _, one := range messages {
		switch m := one.(type) {
		case gzipped:
			r, err := m.record()
			check(errors.Join(err, g.Write(ctx, name, r)))
		case string:
			send := &sqs.SendMessageInput{QueueUrl: out.QueueUrl, MessageBody: &m}
			if fifo {
				send.MessageGroupId = aws.String("group")
			}
			_, err := client.SendMessage(ctx, send)
			check(err)
		}
	}
	return client, *out.QueueUrl, func() { check(g.Close()) }
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
