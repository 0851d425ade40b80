package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

const (
	maxRequestMessages = 1000
	maxRequestBytes    = 4 << 20
	// maxRequests is how many requests a producer has on the wire at most, to a server in
	// another process. While one is, the next waits for worthMessages, or until the last was sent
	// long enough ago: an answer's time divided by maxRequests, and requestGap at least. A server
	// that answers within the gap gets few large requests instead of many small ones, and one that is
	// further away gets several at even distances, so that no message waits for an answer.
	maxRequests   = 4
	worthMessages = 256
	requestGap    = time.Millisecond
)

// producer is one write session of a partition, with its own producer id. The
// struct outlives the stream and the goroutine: both come with work and go
// after idling.
type producer struct {
	w      *writer
	prefix string // of the producer id
	part   span   // where the MD5 of the producer id lies
	wake   chan struct{}
	// progress is set when messages get their results from the server, and ends a
	// series of failures.
	progress atomic.Bool
	// wire is the open session; nil while there is none.
	wire atomic.Pointer[wire]

	// drained says that the partition is inactive and the producer has handed over;
	// guarded by topic.mu.
	drained bool

	mu       sync.Mutex
	running  bool
	cancel   context.CancelCauseFunc
	queue    deque[*pending] // to be sent, those with a seqno again
	flight   deque[*pending] // on the wire, by seqno
	skipped  []*pending      // written before, offset not known yet
	requests deque[time.Time]
	pace     time.Duration // between two requests on the wire
	silence  silence
	linger   linger
	lingered *time.Timer // ends a wait of linger; nil before the first
	bytes    int64       // of flight
	solo     int         // as many messages are sent one by one to find the one refused
	used     time.Time   // when a request was last taken
	seq      int64       // last assigned
	acked    int64       // the highest that the server is known to have of the session's id
	// anonymous says that what is on the wire was sent without a producer id, and leaving
	// that the session ends for one with an id, once nothing is on the wire.
	anonymous, leaving bool

	// The run goroutine alone:
	id         string
	named      bool // the server knows the id
	deleted    bool // the server has forgotten the numbers of the id
	claimed    bool // another process writes under the id, too
	overloaded bool // the last session ended with OVERLOADED
	readOnly   readOnly
}

func newProducer(w *writer, prefix string, part span) *producer {
	return &producer{w: w, prefix: prefix, part: part, wake: make(chan struct{}, 1), pace: requestGap}
}

// push queues messages and starts the producer when it rests. Their bytes are
// reserved. The caller holds topic.mu, and calls hurry or nudge afterwards.
func (pr *producer) push(items []*pending) {
	pr.mu.Lock()
	for _, p := range items {
		pr.queue.push(p)
	}
	if !pr.running {
		pr.running = true
		ctx, cancel := context.WithCancelCause(context.Background())
		pr.cancel = cancel
		pr.w.topic.pool.wg.Go(func() { pr.run(ctx, cancel) })
	}
	pr.mu.Unlock()
}

func (pr *producer) nudge() {
	select {
	case pr.wake <- struct{}{}:
	default:
	}
}

// stop ends the producer; what is on its way gets err.
func (pr *producer) stop(err error) {
	pr.mu.Lock()
	if pr.cancel != nil {
		pr.cancel(err)
	}
	pr.mu.Unlock()
}

func (pr *producer) busy() bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.running
}

// run serves the producer until it has nothing left.
func (pr *producer) run(ctx context.Context, cancel context.CancelCauseFunc) {
	pool := pr.w.topic.pool
	defer cancel(nil)
	pool.metrics.producers.Inc()
	defer pool.metrics.producers.Dec()
	if pool.aborted() {
		cancel(ErrUnavailable)
	}
	if pr.id == "" {
		pr.id = producerID(pr.prefix, pr.part)
	}
	var b backoff
	pr.overloaded, pr.readOnly = false, readOnly{}
	for handed := false; ; {
		var err error
		seen := pr.w.topic.known()
		if pr.w.retiring.Load() {
			if err = pr.drain(ctx); err == nil {
				handed = true
			}
		} else {
			err = pr.session(ctx)
		}
		switch {
		case ctx.Err() != nil:
			pr.fail(context.Cause(ctx))
			handed = true
		case err != nil:
			progress := pr.progress.Swap(false)
			if progress {
				b.reset()
				pr.readOnly = readOnly{}
			}
			pr.recover(ctx, err, seen, progress, &b)
		}
		if pr.rest(handed) {
			return
		}
	}
}

// rest ends the run when nothing is left to do. A producer of a retiring writer must
// have handed over first.
func (pr *producer) rest(handed bool) bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if !pr.emptyLocked() || pr.w.retiring.Load() && !handed {
		return false
	}
	pr.running, pr.cancel = false, nil
	pr.w.gate.failing.Store(false) // the partition gets its turn again; a busy producer sets it anew
	return true
}

// idle reports whether there has been nothing to do for IdleTimeout.
func (pr *producer) idle() bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.emptyLocked() && time.Since(pr.used) >= pr.w.topic.pool.opts.IdleTimeout
}

func (pr *producer) emptyLocked() bool {
	return pr.queue.len() == 0 && pr.flight.len() == 0 && len(pr.skipped) == 0
}

// recover decides what a failed session means and pauses before the next. The
// session has made progress when anything was acknowledged in it.
func (pr *producer) recover(ctx context.Context, err error, seen *Map, progress bool, b *backoff) {
	t := pr.w.topic
	t.pool.metrics.reconnects.Inc()
	t.pool.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "write session ended",
		slog.String("topic", t.path), slog.Int64("partition", pr.w.id), slog.String("producer", pr.id), slog.Any("error", err))
	kind := classify(err)
	t.failure.Store(&timedError{err, time.Now()})
	pr.overloaded = overloaded(err)
	pr.w.gate.failed(pr.overloaded)
	if pr.admit(err) {
		if errors.Is(err, errSilent) {
			// Without a producer id no new session fences this one, which may still write.
			pr.fail(fmt.Errorf("%w: %w", ErrUnavailable, err))
		}
		if kind == failureFatal || kind == failureBad {
			return
		}
	}
	if kind != failureGone {
		pr.readOnly = readOnly{}
	}
	switch kind {
	case failureFatal:
		// After progress it is the session that has aged, such as its token.
		if !progress && pr.refuse(err) {
			return
		}
	case failureBad:
		if pr.refuse(err) {
			return
		}
	case failureOverloaded, failureGone:
		// A split partition and a missing one look alike from here. When the map
		// shows either, it has retired this writer or ended the topic.
		_, unknown := t.refresh(ctx, seen)
		if unknown == nil && pr.w.retiring.Load() {
			return
		}
		if rejection := pr.readOnly.check(err, unknown == nil); rejection != nil {
			pr.failSent(fmt.Errorf("%w: %w", ErrUnavailable, err))
			pr.fail(fmt.Errorf("writing to %s: %w", t.path, rejection))
			return
		}
		if pr.overloaded {
			pr.shed()
		}
	case failureRetry:
		pr.claimed = pr.claimed || takenOver(err)
		pr.deleted = pr.deleted || ydb.Is(err, Ydb.StatusIds_ABORTED)
	}
	b.pause(ctx, t.pool.abort)
}

// refuse handles a refused request. One message on the wire is the one meant
// and gets the error; of several, each is sent again alone to find it.
func (pr *producer) refuse(err error) bool {
	err = denied(fmt.Errorf("writing to %s: %w", pr.w.topic.path, err))
	if isInit(err) {
		pr.fail(err)
		return true
	}
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.flight.len() == 1 {
		if classify(err) == failureBad {
			err = fmt.Errorf("%w: %w", ErrRefused, err)
		}
		pr.finishLocked(pr.flight.pop(), Result{Err: err})
		return true
	}
	pr.solo = pr.flight.len()
	return pr.solo > 0
}

// take moves what may be sent now into one request; nil when nothing may. A server that is
// near, in this process, gets what came while it was busy with the last request.
func (pr *producer) take(near bool) *Ydb_Topic.StreamWriteMessage_WriteRequest {
	o := &pr.w.topic.pool.opts
	now := time.Now()
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.queue.len() == 0 || pr.bytes >= o.MaxInFlightBytes || pr.w.retiring.Load() || pr.anonymous && pr.leave() {
		return nil
	}
	switch n := pr.requests.len(); {
	case n == 0:
		if near && pr.lingers(now) {
			return nil
		}
	case near, n >= maxRequests:
		return nil
	case pr.queue.len() < worthMessages && now.Sub(pr.requests.at(n-1)) < pr.pace:
		return nil
	}
	limit := min(pr.queue.len(), maxRequestMessages)
	if pr.solo > 0 {
		if pr.flight.len() > 0 {
			return nil
		}
		limit = min(limit, 1)
	}
	var request *Ydb_Topic.StreamWriteMessage_WriteRequest
	bytes := int64(0)
	for pr.queue.len() > 0 {
		p := pr.queue.at(0)
		if !p.waiting() {
			pr.w.gate.release(pr.queue.pop().size)
			continue
		}
		switch {
		case request == nil:
			request = &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: p.codec, Messages: make([]*messageData, 0, limit)}
		case len(request.Messages) >= limit, request.Codec != p.codec, bytes+p.size > maxRequestBytes:
			goto full
		}
		pr.queue.pop()
		if p.seq == 0 {
			pr.seq++
			p.seq, p.data.SeqNo = pr.seq, pr.seq
			p.floor, p.sent = pr.w.acked.Load(), now
		}
		request.Messages = append(request.Messages, p.data)
		pr.flight.push(p)
		bytes += p.size
	}
full:
	if request == nil {
		return nil
	}
	if pr.solo > 0 {
		pr.solo--
	}
	pr.bytes += bytes
	pr.used = now
	pr.requests.push(now)
	pr.expectAck()
	pr.w.topic.pool.metrics.batch.Observe(float64(len(request.Messages)))
	return request
}

// lingers reports whether the next request waits for more messages. mu is held.
func (pr *producer) lingers(now time.Time) bool {
	waiting := pr.linger.held
	left := pr.linger.wait(now, pr.queue.len())
	switch {
	case left > 0 && !waiting:
		pr.lingered = time.AfterFunc(left, pr.nudge)
	case left == 0 && waiting:
		pr.lingered.Stop()
	}
	return left > 0
}

// acknowledge gives the oldest messages on the wire their results. The caller sees to what waits.
func (pr *producer) acknowledge(response *Ydb_Topic.StreamWriteMessage_WriteResponse) error {
	m := pr.w.topic.pool.metrics
	written, bytes := 0, 0
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.requests.len() == 0 {
		return fmt.Errorf("%w: nothing was asked", errProtocol)
	}
	now := time.Now()
	took := now.Sub(pr.requests.pop())
	pr.linger.answered(now, took, len(response.GetAcks()), pr.queue.len())
	m.latency.Observe(took.Seconds())
	pr.pace = max(requestGap, took/maxRequests)
	pr.silence.ackedAt, pr.silence.suspected = now, false
	size := int64(0)
	for i := range min(len(response.GetAcks()), pr.flight.len()) {
		size += pr.flight.at(i).size
	}
	stats := response.GetWriteStatistics()
	pr.w.gate.acknowledged(now, size, stats.GetPartitionQuotaWaitTime().AsDuration()+stats.GetTopicQuotaWaitTime().AsDuration())
	for _, ack := range response.GetAcks() {
		if pr.flight.len() == 0 || pr.flight.at(0).seq != ack.GetSeqNo() {
			return fmt.Errorf("%w: unexpected seqno %d", errProtocol, ack.GetSeqNo())
		}
		w := ack.GetWritten()
		p := pr.flight.pop()
		pr.bytes -= p.size
		if w == nil {
			pr.skipped = append(pr.skipped, p)
			continue
		}
		pr.w.raise(w.GetOffset())
		pr.acked = ack.GetSeqNo()
		written++
		bytes += len(p.data.GetData())
		pr.finishLocked(p, pr.result(w.GetOffset()))
	}
	pr.progress.Store(true)
	m.messages.Add(float64(written))
	m.bytes.Add(float64(bytes))
	pr.w.counted.messages.Add(int64(written))
	pr.w.counted.bytes.Add(int64(bytes))
	if len(pr.skipped) > 0 || pr.flight.len() == 0 && pr.mustEnd() {
		pr.nudge()
	}
	return nil
}

// waits reports whether messages are to be sent.
func (pr *producer) waits() bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.queue.len() > 0
}

// mustEnd reports whether a session ends when nothing is on the wire. mu is held.
func (pr *producer) mustEnd() bool {
	if pr.w.retiring.Load() || pr.leaving {
		return true
	}
	select {
	case <-pr.w.topic.pool.closing:
		return true
	default:
		return false
	}
}

// gap returns how long to wait for news: until the next request may be sent, else
// until the producer counts as idle.
func (pr *producer) gap(near bool) time.Duration {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	o := &pr.w.topic.pool.opts
	if n := pr.requests.len(); !near && n > 0 && n < maxRequests && pr.queue.len() > 0 &&
		pr.bytes < o.MaxInFlightBytes && pr.solo == 0 && !pr.w.retiring.Load() && !pr.leaving {
		return max(pr.pace-time.Since(pr.requests.at(n-1)), requestGap/8)
	}
	if !pr.emptyLocked() {
		return o.IdleTimeout
	}
	return max(o.IdleTimeout-time.Since(pr.used), requestGap)
}

func (pr *producer) result(offset int64) Result {
	return Result{Partition: pr.w.id, Offset: offset, Depth: pr.w.depth}
}

// finishLocked ends a message that is on no list of the producer any more.
func (pr *producer) finishLocked(p *pending, r Result) {
	pr.w.gate.release(p.size)
	p.finish(r)
}

// fail ends everything on the producer.
func (pr *producer) fail(err error) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	for _, list := range [][]*pending{pr.skipped, pr.flight.items(), pr.queue.items()} {
		for _, p := range list {
			pr.finishLocked(p, Result{Err: err})
		}
	}
	pr.skipped = nil
	pr.flight.set(nil)
	pr.queue.set(nil)
	pr.requests.set(nil)
	pr.bytes, pr.solo = 0, 0
}
