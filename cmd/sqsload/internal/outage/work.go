package outage

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	longPoll = 5 * time.Second
	// totalRate is how many messages all workers together take in a second at most.
	totalRate = 3000
	// pause follows each healthy message and each failed call.
	pause = 100 * time.Millisecond
	// serveLimit is how long Work waits for the first message of every queue.
	serveLimit = 3 * time.Minute
)

// Result is the outcome of Work.
type Result struct {
	Elapsed        time.Duration
	DeliveredBytes int64
	// Unserved counts the queues that have delivered nothing, including the healthy one.
	Unserved int
	// FirstWait is the time until the last of the others delivered its first message.
	FirstWait time.Duration
	// HealthyWait is the longest time from the send of a healthy message to its receipt, except for the first message.
	HealthyWait time.Duration
	Errors      int64 // failed calls
	LastError   string
}

// run is the state that the goroutines of Work share.
type run struct {
	*Backlogs
	endpoint  sqs.Endpoint
	began     time.Time
	allServed chan struct{}

	mu     sync.Mutex
	result Result
}

// Work takes messages until every queue has delivered one, and then for the given time. Failed calls are counted and retried.
func (b *Backlogs) Work(ctx context.Context, endpoint sqs.Endpoint, duration time.Duration) Result {
	r := &run{Backlogs: b, endpoint: endpoint, began: time.Now(), allServed: make(chan struct{})}
	r.result.Unserved = len(b.queues) + 1

	ctx, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	workers.Go(func() { r.probe(ctx) })
	for _, queue := range b.queues {
		workers.Go(func() { r.work(ctx, queue) })
	}

	retry.Wait(ctx, serveLimit, r.allServed)
	retry.Wait(ctx, duration, nil)
	stop()
	workers.Wait()

	r.result.Elapsed = time.Since(r.began)
	return r.result
}

// work is the worker of one backlog.
func (r *run) work(ctx context.Context, queue sqs.Queue) {
	conn, closeConn := traffic.Connect(ctx, r.endpoint, callTimeout)
	defer closeConn()

	served := sync.OnceFunc(r.noteServed)
	interval := time.Duration(len(r.queues)*batchSize) * time.Second / totalRate
	for ctx.Err() == nil {
		if messages := r.receive(ctx, conn, queue); len(messages) > 0 {
			served()
			r.record(func(result *Result) {
				result.DeliveredBytes += int64(len(messages) * r.storedBytes)
				r.deleted += int64(len(messages))
			})
			r.check(ctx, traffic.WholeBatch(conn.DeleteBatch(queue, messages)))
		}
		retry.Wait(ctx, interval, nil)
	}
}

// probe passes one message at a time through the healthy queue. A wait that the end of the run interrupts counts too.
func (r *run) probe(ctx context.Context) {
	conn, closeConn := traffic.Connect(ctx, r.endpoint, callTimeout)
	defer closeConn()

	for isOpen := false; ctx.Err() == nil; isOpen = true {
		began := time.Now()
		messages := r.pass(ctx, conn)
		if isOpen {
			r.record(func(result *Result) { result.HealthyWait = max(result.HealthyWait, time.Since(began)) })
		}
		if len(messages) == 0 {
			return
		}

		if !isOpen {
			r.noteServed()
		}
		r.check(ctx, traffic.WholeBatch(conn.DeleteBatch(r.healthy, messages)))
		retry.Wait(ctx, pause, nil)
	}
}

// pass sends a healthy message and receives it. It returns nothing only if ctx has ended.
func (r *run) pass(ctx context.Context, conn *sqs.Conn) (messages []sqs.Incoming) {
	for sent := false; !sent && ctx.Err() == nil; {
		sent = r.check(ctx, traffic.WholeBatch(conn.SendBatch(r.healthy, []sqs.Outgoing{{Body: []byte("healthy")}})))
	}

	for len(messages) == 0 && ctx.Err() == nil {
		messages = r.receive(ctx, conn, r.healthy)
	}
	return messages
}

// receive returns copies of the receipts of one long poll, because the next call overwrites them.
func (r *run) receive(ctx context.Context, conn *sqs.Conn, queue sqs.Queue) (receipts []sqs.Incoming) {
	messages, err := conn.Receive(queue, batchSize, longPoll, nil)
	if !r.check(ctx, err) {
		return nil
	}

	for _, m := range messages {
		receipts = append(receipts, sqs.Incoming{Receipt: slices.Clone(m.Receipt)})
	}
	return receipts
}

// check reports whether a call has succeeded. It records a failure and pauses, unless the run has ended.
func (r *run) check(ctx context.Context, err error) bool {
	if err != nil && ctx.Err() == nil {
		r.record(func(result *Result) {
			result.Errors++
			result.LastError = err.Error()
		})
		retry.Wait(ctx, pause, nil)
	}
	return err == nil
}

// noteServed records the first message of a queue.
func (r *run) noteServed() {
	r.record(func(result *Result) {
		result.FirstWait = time.Since(r.began)
		result.Unserved--
		if result.Unserved == 0 {
			close(r.allServed)
		}
	})
}

func (r *run) record(change func(*Result)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.result)
}
