package load

import (
	"context"
	"math/rand/v2"
	"time"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	firstBackoff = 20 * time.Millisecond
	lastBackoff  = time.Second
	emptyPause   = 10 * time.Millisecond // after an empty short poll

	maxCycleReceives = 2 * batchSize // of one scheduled cycle
)

// untracked stands for a message that the ledger does not track.
var untracked = ledger.ID{Producer: -1} //nolint:gochecknoglobals // a struct cannot be a constant

// worker is one connection and the goroutine that uses it.
type worker struct {
	index    int // among the workers of this process
	producer int // among the producers of all processes
	run      *run
	queues   []sqs.Queue
	conn     *sqs.Conn
	meter    *meter
	timer    *time.Timer
	random   *rand.Rand

	until         time.Time     // end of the phase
	at            int           // index of the current queue
	seq           int           // of the next message
	got           int           // messages in the last receive
	emptyReceives int           // consecutive empty receives
	owed          int           // messages this worker sent minus those it received
	surplus       int           // redelivered or unconfirmed messages in the last receive; counted only with a rate
	unreceived    map[int]int   // by queue, the messages that scheduled cycles have left to later ones
	skewed        func() uint64 // draws a group; nil without a skew
	backoff       time.Duration // after failures
	idlePause     time.Duration // after an empty short poll
	ids           []ledger.ID   // this run's messages in the last send or receive
	names         []ledger.ID   // one per message in the last receive; untracked for other senders' messages
	due           [2][]time.Time
	outgoing      []sqs.Outgoing
	incoming      []sqs.Incoming
	text          []byte // backing store of outgoing
}

func newWorker(r *run, index int) *worker {
	o := &r.options
	w := &worker{
		index: index, producer: o.firstProducer() + index, run: r, queues: r.queues, at: index % o.Queues,
		conn:       sqs.NewConn(o.Endpoint, o.Timeout, o.Signer, o.Others...),
		meter:      newMeter(index, r.series),
		unreceived: map[int]int{},
		timer:      time.NewTimer(time.Hour),
	}
	w.conn.WantAttributes = r.hasAttributes
	w.timer.Stop()
	w.random = r.newRand(w.producer)
	if o.Skew > 0 {
		w.skewed = groups.NewZipf(w.random, o.Skew, o.Groups)
	}
	return w
}

// work repeats step until the time is up or step returns false.
func (w *worker) work(ctx context.Context, pace *pacer, until time.Time, step func(due time.Time) (more bool)) {
	w.until = until
	for {
		due, ok := pace.next(ctx, w.timer, until)
		if !ok {
			return
		}
		if !step(due) {
			pace.exhaust(due)
			return
		}

		if rest := max(w.backoff, w.idlePause); rest > 0 && !pause(ctx, w.timer, time.Now().Add(rest)) {
			return
		}
		w.at = (w.at + 1) % len(w.run.queues)
		pace.finished()
	}
}

// failed counts an error and increases the backoff.
func (w *worker) failed(c call, err error, at time.Time) {
	if w.conn != nil && w.conn.Interrupted() {
		w.meter.degrade(interrupted)
		return // The run interrupted the call; the server did not fail.
	}

	w.meter.requestEnded(at, false)
	w.meter.failedCall(c, err, at)
	w.backOff()
}

// backOff increases the pause after an operation. A refused connection fails so quickly that a tight loop would use
// all cores.
func (w *worker) backOff() { w.backoff = min(max(2*w.backoff, firstBackoff), lastBackoff) }

// responded resets the backoff and counts the wrong MD5 digests in the response.
func (w *worker) responded(c call, at time.Time) {
	w.backoff = 0
	w.meter.requestEnded(at, true)
	for range w.conn.WrongDigests() {
		w.meter.failed(c, sqs.WrongMD5, at)
	}
}

func (w *worker) queue() sqs.Queue { return w.queues[w.at] }

// operate performs one operation of the load and accounts for it.
func (w *worker) operate(due time.Time) (more bool) {
	w.meter.startOperation(due, w.run.options.Rate > 0)
	more = w.step(due)
	w.meter.endOperation(time.Now())
	return more
}

// step is one operation of the scenario.
func (w *worker) step(due time.Time) (more bool) {
	o := &w.run.options
	switch o.Scenario {
	case Send, SendBatch:
		return w.send(due, o.batch()) > 0
	case Cycle, CycleBatch, Soak, HotKey:
		if o.Rate > 0 {
			return w.scheduledCycle(due)
		}
		return w.cycle(due)
	case Drain:
		if o.Rate > 0 && w.run.ledger.Missing() == 0 {
			return false // Long polls of the drained queue would count as late operations.
		}
		return w.take(due, batchSize) > 0 || w.backoff > 0 || w.emptyReceives < len(w.run.queues)
	case Backlog, Mixed:
		return w.backlog(due)
	}
	return false
}

// backlog sends one batch and receives up to two. The second receive is a short poll, because waiting
// would delay the next operation.
func (w *worker) backlog(due time.Time) (more bool) {
	if w.send(due, batchSize) == 0 {
		return false
	}

	w.take(time.Now(), batchSize)
	if w.got == batchSize {
		w.receive(time.Now(), batchSize, 0)
	}
	return true
}

// cycle sends, receives and deletes one message or batch. It may receive other workers' messages. A
// worker whose receives fall behind skips the send, so that the queue stays short.
func (w *worker) cycle(due time.Time) (more bool) {
	n := w.run.options.batch()
	start := due
	if w.owed < 2*n {
		tried := w.send(due, n)
		if w.owed <= 0 {
			return tried > 0
		}
		start = time.Now()
	}
	if deleted := w.take(start, n); deleted > 0 {
		w.meter.cycled(due, time.Now(), deleted)
	}
	return true
}

// scheduledCycle runs one cycle of a load with a rate, which must not skip a send. It receives until it has as many
// new messages as it sent. Fewer would build a backlog, and more would leave another worker waiting.
func (w *worker) scheduledCycle(due time.Time) (more bool) {
	n := w.run.options.batch()
	w.owed = 0
	tried := w.send(due, n)
	if w.owed == 0 {
		return tried > 0
	}

	wanted := w.owed + w.unreceived[w.at]
	deleted := 0
	for range maxCycleReceives {
		deleted += w.take(time.Now(), min(wanted, n))
		wanted -= w.got - w.surplus
		if wanted <= 0 || w.got == 0 || w.backoff > 0 {
			break
		}
	}

	if wanted > 0 {
		wanted = min(wanted, int(w.run.ledger.Missing()))
	}
	w.unreceived[w.at] = max(wanted, 0)

	if deleted > 0 {
		w.meter.cycled(due, time.Now(), deleted)
	}
	return true
}
