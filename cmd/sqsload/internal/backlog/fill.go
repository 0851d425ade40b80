package backlog

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// QueueName is the name of the queue with the backlog.
	QueueName = "backlog"
	// WriteSpeed is the write speed of the queues' partitions in bytes per second, which is YDB's default.
	WriteSpeed = 1 << 20
	// RetryDelay is the visibility timeout that a worker sets on a message that it fails.
	RetryDelay = 5 * time.Second

	batchSize   = 10
	callTimeout = 30 * time.Second
)

// Options describe a backlog and how it is drained.
type Options struct {
	Endpoint sqs.Endpoint
	Messages int
	// DeadLetters makes the workers fail every message, which then moves to a dead-letter queue. Otherwise they
	// fail one message in twenty, once.
	DeadLetters bool
	// Search, if set, is called throughout the drain. It searches one page of a queue for a text, and returns
	// the number of messages that it read and the token of the next page, which is empty after the last.
	Search func(ctx context.Context, queue, text, pageToken string) (scanned int64, next string, err error)
	// TimeLimit bounds Fill, and separately Drain.
	TimeLimit time.Duration
}

// Queue is a queue with a backlog.
type Queue struct {
	options     Options
	source      sqs.Queue
	deadLetters sqs.Queue // only with Options.DeadLetters
	ledger      *ledger.Ledger
}

// Fill creates the queues and sends the backlog. Any failed call is an error.
func Fill(ctx context.Context, o Options) (*Queue, error) {
	ctx, cancel := context.WithTimeout(ctx, o.TimeLimit)
	defer cancel()
	// No lease is shorter than RetryDelay.
	q := &Queue{options: o, ledger: ledger.New(time.Now(), RetryDelay, 1, 0)}
	q.ledger.RequireFinish()
	conn, closeConn := traffic.Connect(ctx, q.options.Endpoint, callTimeout)
	defer closeConn()
	if err := q.create(conn); err != nil {
		return nil, err
	}
	for first := 0; first < o.Messages; first += batchSize {
		if err := q.send(conn, first, min(batchSize, o.Messages-first)); err != nil {
			return nil, fmt.Errorf("sending the backlog, after %d messages: %w", first, err)
		}
	}
	return q, nil
}

// onePartition returns the attributes of a queue that never splits.
func onePartition() map[string]string {
	return map[string]string{
		"YdbMinActivePartitions":      "1",
		"YdbMaxActivePartitions":      "1",
		"YdbPartitionWriteSpeedBytes": strconv.Itoa(WriteSpeed),
	}
}

func (q *Queue) create(conn *sqs.Conn) (err error) {
	attributes := onePartition()
	if q.options.DeadLetters {
		q.deadLetters, err = conn.CreateQueue(QueueName+"-dlq", attributes)
		if err != nil {
			return err
		}
		attributes["RedrivePolicy"], err = redrivePolicy(conn, q.deadLetters)
		if err != nil {
			return err
		}
	}
	q.source, err = conn.CreateQueue(QueueName, attributes)
	return err
}

// redrivePolicy returns the policy that moves a message to target after one receive.
func redrivePolicy(conn *sqs.Conn, target sqs.Queue) (string, error) {
	values, err := attributesOf(conn, target, "QueueArn")
	if err != nil {
		return "", err
	}
	policy, err := json.Marshal(map[string]any{"deadLetterTargetArn": values["QueueArn"], "maxReceiveCount": 1})
	return string(policy), err
}

func attributesOf(conn *sqs.Conn, queue sqs.Queue, names ...string) (map[string]string, error) {
	var out struct{ Attributes map[string]string }
	if err := conn.Call("GetQueueAttributes", map[string]any{"QueueUrl": queue.URL, "AttributeNames": names}, &out); err != nil {
		return nil, fmt.Errorf("getting the attributes of %s: %w", queue.URL, err)
	}
	return out.Attributes, nil
}

// send sends n messages in one batch, numbered from first.
func (q *Queue) send(conn *sqs.Conn, first, n int) error {
	batch := make([]sqs.Outgoing, n)
	for i := range batch {
		batch[i].Body = body(first+i, BodyBytes)
	}
	if err := traffic.WholeBatch(conn.SendBatch(q.source, batch)); err != nil {
		return err
	}
	for i := range batch {
		q.ledger.Sent(messageID(first + i))
	}
	return nil
}
