package load

import (
	"context"
	"math/rand/v2"
	"time"

	"sqsgate/cmd/sqsload/ledger"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	firstBackoff = 20 * time.Millisecond
	lastBackoff  = time.Second
	emptyPause   = 10 * time.Millisecond // after a short poll that found nothing
)

// untracked stands for a message that the ledger has nothing to do with.
var untracked = ledger.ID{Producer: -1} //nolint:gochecknoglobals // a constant, if structs could be

// worker is one connection and the goroutine that uses it.
type worker struct {
	index    int // among the workers of this process
	producer int // among those of all
	run      *run
	queues   []sqs.Queue
	conn     *sqs.Conn
	meter    *meter
	timer    *time.Timer
	chance   *rand.Rand

	until    time.Time // end of the phase
	at       int       // the queue of this operation
	seq      int       // of the next message
	got      int       // messages of the last receive
	vain     int       // queues one after the other that had nothing
	owed     int       // messages sent and not received, by its own count
	skewed   *rand.Zipf
	backoff  time.Duration // after failures
	lull     time.Duration // after a short poll that found nothing
	ids      []ledger.ID   // of the messages sent or received last, that are the run's own
	names    []ledger.ID   // of all received last
	due      [2][]time.Time
	outgoing []sqs.Outgoing
	incoming []sqs.Incoming
	text     []byte // holds what outgoing points to
}

func newWorker(r *run, index int) *worker {
	o := &r.options
	w := &worker{
		index: index, producer: o.firstProducer() + index, run: r, queues: r.queues, at: index % o.Queues,
		conn:  sqs.NewConn(o.Endpoint, o.Timeout, o.Signer, o.Others...),
		meter: newMeter(index, r.series),
		timer: time.NewTimer(time.Hour),
	}
	w.timer.Stop()
	w.chance = r.newRand(w.producer)
	if o.Skew > 0 {
		w.skewed = rand.NewZipf(w.chance, o.Skew, 1, uint64(o.Groups-1))
	}
	return w
}

// work repeats step until the time is over or step has no more to do.
func (w *worker) work(ctx context.Context, pace pacer, until time.Time, step func(due time.Time) (more bool)) {
	w.until = until
	for {
		now := time.Now()
		due := pace.due(now)
		if !due.Before(until) || !now.Before(until) || !pause(ctx, w.timer, due) || !step(due) {
			return
		}
		if rest := max(w.backoff, w.lull); rest > 0 && !pause(ctx, w.timer, time.Now().Add(rest)) {
			return
		}
		w.at = (w.at + 1) % len(w.run.queues)
	}
}

// failed slows the worker down while the server does not serve: a refused
// connection costs so little that a tight loop would eat the cores.
func (w *worker) failed(c call, err error, at time.Time) {
	if w.conn != nil && w.conn.Interrupted() {
		return // its end is the run's, not the server's
	}
	w.meter.failedCall(c, err, at)
	w.backoff = min(max(2*w.backoff, firstBackoff), lastBackoff)
}

// answered ends the slowing down, and counts the wrong MD5s of the answer.
func (w *worker) answered(c call, at time.Time) {
	w.backoff = 0
	for range w.conn.WrongDigests() {
		w.meter.failed(c, sqs.WrongMD5, at)
	}
}

func (w *worker) queue() sqs.Queue { return w.queues[w.at] }

// step is one operation of the scenario.
func (w *worker) step(due time.Time) (more bool) {
	o := &w.run.options
	switch o.Scenario {
	case Send, SendBatch:
		return w.send(due, o.batch()) > 0
	case Life, LifeBatch, Soak, HotKey:
		return w.life(due)
	case Drain:
		return w.take(due, batchSize) > 0 || w.backoff > 0 || w.vain < len(w.run.queues)
	case Backlog, Mixed:
		return w.backlog(due)
	}
	return false
}

// backlog takes twice what it sends, where there is so much: to wait for the second ten would delay
// the next operation.
func (w *worker) backlog(due time.Time) (more bool) {
	w.send(due, batchSize)
	w.take(time.Now(), batchSize)
	if w.got == batchSize {
		w.receive(time.Now(), batchSize, 0)
	}
	return true
}

// life sends, receives as many, deletes them. What comes may be another's; what
// a receive leaves behind makes the worker skip a send, so that the queue stays
// short.
func (w *worker) life(due time.Time) (more bool) {
	n, start := w.run.options.batch(), due
	if w.owed < 2*n {
		tried := w.send(due, n)
		if w.owed <= 0 {
			return tried > 0
		}
		start = time.Now()
	}
	if deleted := w.take(start, n); deleted > 0 {
		w.meter.done(callLife, due, time.Now(), deleted)
	}
	return true
}
