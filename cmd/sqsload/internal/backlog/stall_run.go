package backlog

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	stallWorkers    = 6 // on the queue of the healthy messages
	healthyInterval = 500 * time.Millisecond
	healthyPrefix   = "healthy-"
	// healthyProducer is the ledger's producer of the healthy messages. That of the backlog is 0.
	healthyProducer = 1
	// reconnectTime follows a takeover. Within it, every worker finds that its connection is closed.
	reconnectTime = time.Second
)

// StallResult is the outcome of Stall.Run. A wait lasts from the acknowledgement of a send to the receipt. If
// a message did not arrive in time, the wait is a lower bound.
type StallResult struct {
	Elapsed time.Duration
	// FirstWait is the wait of the first healthy message. Passed is whether it arrived within the limit.
	FirstWait time.Duration
	Passed    bool
	// WorstWait is the longest wait in the first window, and TakeoverWait is that in the second.
	WorstWait    time.Duration
	TakeoverWait time.Duration
	// LiveSpan is the number of messages from the oldest undeleted one to the end of the log, at the takeover.
	LiveSpan int
	// Deleted counts the deleted messages of the backlog, for each of its queues.
	Deleted []int64
	// Ledger has all receives and deletes, but only the sends of healthy messages. Most of the backlog is
	// meant to stay in the queue, and must not count as missing.
	Ledger    ledger.Result
	Errors    int64 // failed calls, except during the takeover
	LastError string
}

// stallRun is the state that the goroutines of Run share.
type stallRun struct {
	*Stall
	ledger   *ledger.Ledger
	lease    time.Duration // the shortest one, which the ledger assumes
	waits    *waits
	firstDue time.Time
	sent     atomic.Int64 // healthy messages, including failed sends
	finished atomic.Bool
	putOff   []atomic.Bool // by message number

	mu           sync.Mutex
	deleted      []bool // by message number
	excusedUntil time.Time
	result       StallResult
}

// Run starts the workers, waits until a healthy message has got past the backlog, and then sends two healthy
// messages a second. Failed calls are counted and retried. It returns an error only if ctx ends or the takeover
// fails.
func (s *Stall) Run(ctx context.Context) (StallResult, error) {
	o := s.options
	began := time.Now()
	r := &stallRun{
		Stall: s, lease: stallVisibility, waits: newWaits(), firstDue: began.Add(o.DueAfter),
		putOff: make([]atomic.Bool, o.Messages), deleted: make([]bool, o.Messages),
	}
	if o.PutOff {
		r.lease = RetryDelay
	}
	r.ledger = ledger.New(began, r.lease, healthyProducer+1, 1)
	r.result.Deleted = make([]int64, len(s.backlogs))
	// The first connection is the sender's, and each of the others is a worker's.
	err := s.clients.Each(ctx, 1+stallWorkers+o.Queues, func(ctx context.Context, conn *sqs.Conn, i int) error {
		switch {
		case i == 0:
			// The workers finish their batches, so that the queues can become idle.
			defer r.finished.Store(true)
			return r.phases(ctx, conn)
		case i <= o.Queues:
			r.poll(ctx, conn, s.backlogs[i-1])
		default:
			r.poll(ctx, conn, s.healthy)
		}
		return nil
	})
	r.result.Elapsed = time.Since(began)
	r.result.Ledger = r.ledger.Result(false)
	return r.result, err
}

// phases performs the measurements in turn.
func (r *stallRun) phases(ctx context.Context, conn *sqs.Conn) error {
	o := r.options
	r.result.FirstWait, r.result.Passed = r.measure(ctx, conn, 1, o.PassLimit)
	if o.Window == 0 {
		return ctx.Err()
	}
	if o.Delayed || o.PutOff {
		retry.Wait(ctx, time.Until(r.firstDue), nil)
	}
	messages := int(o.Window / healthyInterval)
	r.result.WorstWait, _ = r.measure(ctx, conn, messages, o.Patience)
	if o.Takeover == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	r.result.LiveSpan = r.liveSpan()
	r.excuseErrors(stallVisibility)
	if err := o.Takeover(ctx); err != nil {
		return err
	}
	r.excuseErrors(reconnectTime)
	r.result.TakeoverWait, _ = r.measure(ctx, conn, messages, o.Patience)
	return ctx.Err()
}

// measure sends n healthy messages, and waits for them for at most patience. It returns the worst wait, and
// whether all were sent and received. If the sends fall behind by more than patience, it gives them up, and the
// wait is the whole time that it took.
func (r *stallRun) measure(ctx context.Context, conn *sqs.Conn, n int, patience time.Duration) (worst time.Duration, complete bool) {
	r.waits.reset()
	began := time.Now()
	for i := 0; i < n; {
		due := began.Add(time.Duration(i) * healthyInterval)
		if !retry.Wait(ctx, time.Until(due), nil) || time.Since(due) > patience {
			return time.Since(began), false
		}
		if r.sendHealthy(ctx, conn) {
			i++
		}
	}
	deadline := time.Now().Add(patience)
	for {
		now := time.Now()
		worst, complete = r.waits.worst(now)
		if complete || !now.Before(deadline) || !retry.Wait(ctx, pause, nil) {
			return worst, complete
		}
	}
}

// sendHealthy reports whether the server acknowledged a new healthy message.
func (r *stallRun) sendHealthy(ctx context.Context, conn *sqs.Conn) bool {
	id := ledger.ID{Producer: healthyProducer, Seq: int(r.sent.Add(1)) - 1, Group: -1}
	m := sqs.Outgoing{Body: []byte(healthyPrefix + strconv.Itoa(id.Seq))}
	switch {
	case r.options.Blocked:
		m.Group = m.Body
	case r.options.Group != "":
		m.Group = []byte("quiet")
	}
	if err := conn.Send(r.healthy, m); err != nil {
		r.ledger.Unsure(id)
		r.failed(ctx, "SendMessage", err)
		return false
	}
	r.waits.acknowledge(id.Seq, time.Now())
	r.ledger.Sent(id)
	return true
}

func (r *stallRun) liveSpan() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := 0
	for oldest < len(r.deleted) && r.deleted[oldest] {
		oldest++
	}
	return len(r.deleted) - oldest + int(r.sent.Load())
}

// excuseErrors stops counting errors for a time.
func (r *stallRun) excuseErrors(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.excusedUntil = time.Now().Add(d)
}

// failed records an error and pauses.
func (r *stallRun) failed(ctx context.Context, action string, err error) {
	r.mu.Lock()
	if time.Now().After(r.excusedUntil) {
		r.result.Errors++
		r.result.LastError = action + ": " + err.Error()
	}
	r.mu.Unlock()
	retry.Wait(ctx, pause, nil)
}
