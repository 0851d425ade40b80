package backlog

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	workers   = 8  // per queue
	failEvery = 20 // one message in this many fails once
	longPoll  = 20 * time.Second
	// pause follows a failed call and a finished search.
	pause = 100 * time.Millisecond
	// absentText is in no body, because bodies have no spaces.
	absentText = "no such text"
)

// Result is the outcome of a drain.
type Result struct {
	Elapsed time.Duration
	// Ledger counts the messages that were unfinished at the time limit as missing, or as lost if the queues
	// were empty.
	Ledger    ledger.Result
	Searched  int64 // messages
	Errors    int64 // failed calls and batch entries
	LastError string
}

// drain is the state that the goroutines of Drain share.
type drain struct {
	*Queue
	failedOnce []atomic.Bool // by message number
	stop       context.CancelFunc

	mu     sync.Mutex
	result Result
}

// Drain receives until every message is deleted or in the dead-letter queue, or until the time limit. Failed
// calls are counted and retried. It returns an error only if ctx ends.
func (q *Queue) Drain(ctx context.Context) (Result, error) {
	running, stop := context.WithTimeout(ctx, q.options.TimeLimit)
	defer stop()
	d := &drain{Queue: q, failedOnce: make([]atomic.Bool, q.options.Messages), stop: stop}
	began := time.Now()
	var group sync.WaitGroup
	for range workers {
		group.Go(func() { d.poll(running, q.source, d.work) })
		if q.options.DeadLetters {
			group.Go(func() { d.poll(running, q.deadLetters, d.collect) })
		}
	}
	if q.options.Search != nil {
		group.Go(func() { d.search(running) })
	}
	<-running.Done()
	elapsed := time.Since(began)
	group.Wait()
	d.result.Elapsed = elapsed
	d.result.Ledger = q.ledger.Result(q.ledger.Owed() > 0 && q.empty(ctx))
	return d.result, ctx.Err()
}

// delivery is the response to one receive.
type delivery struct {
	messages  []sqs.Incoming
	ids       []ledger.ID // of messages
	asked     time.Time
	responded time.Time
}

// poll passes the messages of a queue to handle until ctx ends. It stops the drain after the last message.
func (d *drain) poll(ctx context.Context, queue sqs.Queue, handle func(context.Context, *sqs.Conn, delivery)) {
	conn, closeConn := traffic.Connect(ctx, d.options.Endpoint, callTimeout)
	defer closeConn()
	for ctx.Err() == nil {
		got := delivery{asked: time.Now()}
		messages, err := conn.Receive(queue, batchSize, longPoll, nil)
		if err != nil {
			d.failed(ctx, "ReceiveMessage", err)
			continue
		}
		got.responded = time.Now()
		for _, m := range messages {
			if id, ours := identify(d.ledger, m.Body, d.options.Messages, BodyBytes); ours {
				// The next call on the connection overwrites the receipt.
				got.messages = append(got.messages, sqs.Incoming{Receipt: slices.Clone(m.Receipt)})
				got.ids = append(got.ids, id)
			}
		}
		handle(ctx, conn, got)
		if d.ledger.Owed() == 0 {
			d.stop()
		}
	}
}

// work deletes the messages that succeed, and schedules a retry of those that fail.
func (d *drain) work(ctx context.Context, conn *sqs.Conn, got delivery) {
	d.ledger.Received(got.ids, got.asked, got.responded)
	var failing, succeeding []sqs.Incoming
	var deleting []ledger.ID
	for i, id := range got.ids {
		if d.fails(id) {
			failing = append(failing, got.messages[i])
			continue
		}
		succeeding = append(succeeding, got.messages[i])
		deleting = append(deleting, id)
		d.ledger.Deleting(id)
	}
	if len(failing) > 0 {
		rejected, err := conn.ChangeVisibilityBatch(d.source, failing, RetryDelay)
		d.succeeded(ctx, "ChangeMessageVisibilityBatch", rejected, err)
	}
	if d.deleteAll(ctx, conn, d.source, succeeding) {
		for _, id := range deleting {
			d.ledger.Deleted(id, time.Now())
		}
	}
}

// fails decides whether the processing of a delivery fails.
func (d *drain) fails(id ledger.ID) bool {
	if d.options.DeadLetters {
		return true
	}
	return id.Seq%failEvery == 0 && !d.failedOnce[id.Seq].Swap(true)
}

// collect records and deletes messages of the dead-letter queue.
func (d *drain) collect(ctx context.Context, conn *sqs.Conn, got delivery) {
	for _, id := range got.ids {
		d.ledger.DeadLettered(id, got.responded)
	}
	d.deleteAll(ctx, conn, d.deadLetters, got.messages)
}

// deleteAll reports whether the server acknowledged the delete of every message.
func (d *drain) deleteAll(ctx context.Context, conn *sqs.Conn, queue sqs.Queue, messages []sqs.Incoming) bool {
	if len(messages) == 0 {
		return true
	}
	rejected, err := conn.DeleteBatch(queue, messages)
	return d.succeeded(ctx, "DeleteMessageBatch", rejected, err)
}

// search searches the whole queue again and again until ctx ends.
func (d *drain) search(ctx context.Context) {
	token := ""
	for ctx.Err() == nil {
		scanned, next, err := d.options.Search(ctx, QueueName, absentText, token)
		if err != nil {
			d.failed(ctx, "search", err)
			continue
		}
		d.mu.Lock()
		d.result.Searched += scanned
		d.mu.Unlock()
		token = next
		if token == "" {
			retry.Wait(ctx, pause, nil)
		}
	}
}

// succeeded reports whether a whole batch succeeded, and records its failures.
func (d *drain) succeeded(ctx context.Context, action string, rejected []sqs.Rejection, err error) bool {
	if err != nil {
		d.failed(ctx, action, err)
		return false
	}
	for _, r := range rejected {
		d.failed(ctx, action, fmt.Errorf("an entry was rejected with %s", r.Code))
	}
	return len(rejected) == 0
}

// failed records an error and pauses, unless the end of the drain has interrupted the call.
func (d *drain) failed(ctx context.Context, action string, err error) {
	if ctx.Err() != nil {
		return
	}
	d.mu.Lock()
	d.result.Errors++
	d.result.LastError = action + ": " + err.Error()
	d.mu.Unlock()
	retry.Wait(ctx, pause, nil)
}

// empty reports whether the server says that the queues hold no message. It asks in the direction in which
// messages move.
func (q *Queue) empty(ctx context.Context) bool {
	conn, closeConn := traffic.Connect(ctx, q.options.Endpoint, callTimeout)
	defer closeConn()
	queues := []sqs.Queue{q.source}
	if q.options.DeadLetters {
		queues = append(queues, q.deadLetters)
	}
	const visible, inFlight = "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"
	for _, queue := range queues {
		counts, err := attributesOf(conn, queue, visible, inFlight)
		if err != nil || counts[visible] != "0" || counts[inFlight] != "0" {
			return false
		}
	}
	return true
}
