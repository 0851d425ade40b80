package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// sink writes the messages that leave a partition to their target queues.
type sink interface {
	// began is called in the partition's event loop when a message starts to move. The other methods are called by mover.run.
	began(e *lease.Effect)
	// write writes a batch, and returns how many of its leading messages are now either stored or rejected. That is at least
	// one, unless there is an error. The list of rejections can also include later messages. records holds the messages by
	// offset, and size is their approximate total in bytes.
	write(ctx context.Context, batch []move, records map[int64]ydb.Message, size int64) (done int, rejected []move, err error)
	// ended is called once the outcome of the writes with sequence numbers <= last has been reported to the event loop.
	ended(last uint64, written int)
	// suspend ends the write sessions before a retry, except those that the retry can continue to wait for.
	suspend()
	// close ends all write sessions; a later write opens new ones.
	close()
}

// mover writes the messages that one partition moves to other queues, in sequence order. Its goroutine runs only while there
// are moves, and for the duration in mover.linger afterwards.
//
// A target treats its highest sequence number, and all lower ones, as written. So after a move fails because its target is
// missing or rejects the message, no later move is written until the journal has recorded that failure.
type mover struct {
	*loopEnv

	log       *slog.Logger
	partition int64
	random    fetch.Log
	spawn     func(func(context.Context))
	post      func(event)   // sends an event to the partition's loop
	bodies    *bodies.Share // the partition's share of the body cache

	sink   sink
	linger time.Duration // how long an idle mover keeps the sink's sessions open; see also fifoLinger
	// begun is the highest sequence number whose write may have been attempted, possibly before a restart.
	begun uint64
	// lastCheck is the latest check of the dead-letter queue. Only the event loop uses this field.
	lastCheck *targetCheck
	refusals  refusals

	mu       sync.Mutex
	queue    []move
	running  bool
	added    chan struct{} // signals that the queue has grown
	recorded uint64        // the journal has recorded the end of the moves up to this sequence number
	progress broadcast     // notified when the field recorded grows
	stopped  []stoppedGroup
	dropped  []uint64 // sequence numbers of queued moves to abandon before the next batch
}

// add queues messages for writing to other queues. The journal must already have recorded their moves.
func (m *mover) add(moves []move) {
	if len(moves) == 0 {
		return
	}
	m.mu.Lock()
	m.queue = append(m.queue, moves...)
	start := !m.running
	m.running = true
	m.mu.Unlock()
	if start {
		m.added = make(chan struct{}, 1)
		m.spawn(m.run)
		return
	}
	select {
	case m.added <- struct{}{}:
	default:
	}
}

// record notes that the journal has stored the outcome of all writes up to a sequence number.
func (m *mover) record(sequence uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if sequence > m.recorded {
		m.recorded = sequence
		m.progress.notify()
	}
}

// awaitRecord waits until the journal has stored the outcome of all writes up to a sequence number. It returns false if
// ctx ends first.
func (m *mover) awaitRecord(ctx context.Context, sequence uint64) bool {
	return m.progress.await(ctx, func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.recorded >= sequence
	})
}

func (m *mover) run(ctx context.Context) {
	retries := retry.Loop{Log: m.log, Message: "failed to move messages; retrying"}
	for {
		m.expireReserve()
		batch, size := m.next(m.refusals.batchBytes())
		if len(batch) == 0 {
			if !m.awaitMoves(ctx) && m.idle() {
				return
			}
			continue
		}

		attempt, batch := m.borrow(ctx, batch)

		// The batch stays in the queue until it is finished, so a retry uses the same sequence numbers.
		done, rejected, err := m.move(attempt, batch, size)
		if ctx.Err() != nil {
			m.sink.close()
			return // the next loop resumes the moves
		}
		if err != nil {
			m.sink.suspend()
			m.noteFailure(err)
			if !retries.Failed(ctx, err, nil) {
				m.sink.close()
				return
			}
			continue
		}
		retries.Succeeded()

		last := batch[done-1].sequence
		written := m.dropBodies(batch[:done], rejected)
		m.post(movesFinished{sequence: last, rejected: rejected})
		m.sink.ended(last, written)
		for _, v := range rejected {
			if !v.follows && !ydb.DiskFull(v.rejection) {
				m.metrics.unmovable.Inc()
				m.log.Warn("cannot move message; it stays in its queue", slog.Int64("offset", v.offset), slog.Any("error", v.rejection))
			}
		}

		m.mu.Lock()
		for _, v := range rejected {
			m.abandon(v.sequence)
		}
		clear(m.queue[:done])
		m.queue = m.queue[done:]
		empty := len(m.queue) == 0
		m.mu.Unlock()
		if written > 0 || empty {
			m.noteProgress()
		}

		// Wait until the journal has recorded the rejection. If a later message were written first, a restart could retry the
		// rejected one. The target would then acknowledge it without storing it, because it has seen a higher sequence number.
		if len(rejected) > 0 && !m.awaitRecord(ctx, last) {
			m.sink.close()
			return
		}
	}
}

// next returns the next batch of moves and its approximate size in bytes. Only a single message can exceed maxBytes.
func (m *mover) next(maxBytes int64) (batch []move, size int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, sequence := range m.dropped {
		m.abandon(sequence)
	}
	m.dropped = nil

	// Abandoned moves cost nothing. They form batches of their own, so that they end even if no write succeeds.
	n, rereads := 0, 0
	for n < len(m.queue) && m.queue[n].abandoned {
		n++
	}
	if n > 0 {
		return m.queue[:n], 0
	}

	for n < min(len(m.queue), moveBatch) && rereads < moveRereads {
		body, cached := m.bodies.Get(m.queue[n].offset)
		bytes := max(m.queue[n].size, int64(len(body.Data)))
		if n > 0 && size+bytes > maxBytes {
			break
		}
		size += bytes
		if !cached {
			rereads++
		}
		n++
	}
	return m.queue[:n], size
}

// dropBodies removes the messages that reached their target queues from the cache, and returns their number.
func (m *mover) dropBodies(finished, rejected []move) (written int) {
	isRejected := sequencesOf(rejected)
	for _, v := range finished {
		if !v.abandoned && !isRejected[v.sequence] {
			m.bodies.Take(v.offset)
			written++
		}
	}
	return written
}

// awaitMoves waits for further moves for as long as idle sessions stay open, and reports whether there may be some.
func (m *mover) awaitMoves(ctx context.Context) bool {
	linger := m.linger
	if m.spec.FIFO {
		linger = max(linger, fifoLinger)
	}
	if linger == 0 {
		return false
	}
	select {
	case <-m.added:
		return true
	case <-time.After(linger):
	case <-ctx.Done():
	}
	return false
}

// idle reports whether the goroutine should exit because no moves are left. It closes the writers
// first, before the next goroutine can open its own.
func (m *mover) idle() bool {
	m.sink.close()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = len(m.queue) > 0
	return !m.running
}

func (m *mover) move(ctx context.Context, batch []move, size int64) (done int, rejected []move, err error) {
	records, err := m.read(ctx, batch)
	if err != nil {
		return 0, nil, fmt.Errorf("reading messages to move: %w", err)
	}
	return m.sink.write(ctx, batch, records, size)
}

func (m *mover) read(ctx context.Context, batch []move) (map[int64]ydb.Message, error) {
	found := make(map[int64]ydb.Message, len(batch))
	var offsets []int64
	for _, v := range batch {
		if v.abandoned {
			continue
		}
		if body, ok := m.bodies.Get(v.offset); ok {
			found[v.offset] = body
		} else {
			offsets = append(offsets, v.offset)
		}
	}
	if len(offsets) == 0 {
		return found, nil
	}
	// Moves are numbered in the order of delivery, which need not be that of the
	// offsets.
	slices.Sort(offsets)
	err := m.random.Each(ctx, offsets, func(msg *ydb.Message) bool {
		found[msg.Offset] = bodies.Detach(msg)
		return true
	})
	return found, err
}

func (m *mover) numbered(v move, r codec.Record, written int64) partition.Numbered {
	h := codec.Peek(r)
	run := v.offset
	if v.sequence >= firstLaneMove {
		run /= laneRun
	}
	return partition.Numbered{
		Number: int64(v.sequence), // counts from 1
		Group:  h.Group(&r, m.spec.FIFO),
		Key:    strconv.FormatInt(m.partition, 10) + "/" + strconv.FormatInt(run, 10),
		Record: r,
		Since:  written, // a message cannot have been moved before it was written
	}
}
