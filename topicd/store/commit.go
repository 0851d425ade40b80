package store

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// maxRoundBytes bounds one batch. Larger batches bypass pebble's memtable and delay every op in them.
	maxRoundBytes = 4 << 20
	// maxRoundsInFlight is how many batches may wait for their sync.
	maxRoundsInFlight = 2
	// yieldingRounds is how many rounds begin with a yield, after an op has arrived during a round. Go runs a woken
	// goroutine next, so the committer would otherwise get ahead of the requests that are ready to run, and commit each
	// one alone. Requests that come one at a time would only be delayed by a yield.
	yieldingRounds = 32
)

// round is one group commit: a batch and the ops that wrote it.
type round struct {
	batch *pebble.Batch // nil when no op wrote anything
	ops   []Op
	start time.Time
	id    uint64
}

// Submit queues op. It blocks while the queue is full. An error means that
// the op was not queued and neither of its methods will be called.
func (s *Store) Submit(ctx context.Context, op Op) error {
	select {
	case <-s.failed:
		return s.Err()
	default:
	}
	return s.queue.put(ctx, s.failed, op)
}

func (s *Store) commitLoop() {
	defer close(s.rounds)
	var ops []Op
	yields := 0
	for more := true; more; {
		if len(s.queue.ready) > 0 {
			yields = yieldingRounds
		}
		select {
		case <-s.queue.ready:
		case <-s.failed:
		}
		if yields > 0 {
			yields--
			runtime.Gosched()
		}

		s.stalls.begin(applying)
		ops, more = s.commitQueued(ops[:0])
		s.stalls.end(applying)
		clear(ops)
	}
}

// commitQueued commits one round of the queued ops, which it appends to ops. more is false once the
// store has been closed or has failed.
func (s *Store) commitQueued(ops []Op) (_ []Op, more bool) {
	if s.Err() != nil {
		s.rejectQueued()
		return ops, false
	}
	room, hold := s.updateRoom()
	var held func(Op) bool
	if hold {
		held = func(op Op) bool { _, urgent := op.(Urgent); return op.Room() < room && !urgent }
	}
	ops, closed := s.queue.take(ops, maxRoundBytes, held)
	if len(ops) > 0 && !s.commitRound(ops, room) {
		s.rejectQueued()
		return ops, false
	}
	return ops, !closed
}

// commitRound applies the ops to one batch and passes it to the finisher. It returns false if the store has
// failed.
func (s *Store) commitRound(ops []Op, room Room) bool {
	current := round{start: time.Now(), ops: make([]Op, 0, len(ops))}
	b := Batch{b: s.db.NewBatch(), busy: &s.busy, states: s.states}
	for _, op := range ops {
		err := roomError(op.Room(), room)
		if err == nil {
			err = s.checkLoan(op, &b, room)
		}
		if err != nil {
			op.Done(err)
			continue
		}
		op.Apply(&b)
		current.ops = append(current.ops, op)
	}
	b.finish()
	err := b.err
	switch {
	case err != nil:
	case b.b.Empty():
		_ = b.b.Close() // closing an empty batch cannot fail
	default:
		current.batch = b.b
		s.round++
		current.id = s.round
		if err = s.numberBatch(b.b, current.id); err != nil {
			break
		}
		s.metrics.batchBytes.Observe(float64(b.b.Len()))
		s.unflushed.Add(int64(b.b.Len()))
		if s.inMemory() {
			err = s.db.Apply(b.b, pebble.NoSync)
			break
		}
		// Pebble marks this method as experimental; TestPebbleAssumptions checks what is relied on here.
		err = s.db.ApplyNoSyncWait(b.b, pebble.Sync)
	}
	if err != nil {
		s.fail(fmt.Errorf("writing a batch: %w", err))
		finish(current.ops, s.Err())
		return false
	}
	s.flushDeletions(&b)
	s.metrics.rounds.Inc()
	s.metrics.ops.Add(float64(len(current.ops)))
	if s.inMemory() {
		s.finishRound(current)
	} else {
		s.rounds <- current
	}
	return true
}

func (s *Store) finishLoop() {
	for r := range s.rounds {
		s.stalls.begin(syncing)
		s.finishRound(r)
		s.stalls.end(syncing)
	}
}

// finishRound waits until a round is durable, and completes its ops.
func (s *Store) finishRound(r round) {
	var err error
	if r.batch != nil {
		err = r.batch.SyncWait()
		// Pebble also reports a failed write-ahead log through its logger. Both paths fail the store.
		if err == nil {
			err = s.Err()
		}
		if err != nil && !errors.Is(err, ErrFailed) {
			s.fail(fmt.Errorf("syncing a batch: %w", err))
			err = s.Err()
		}
		if err == nil {
			s.noteAcked(r.id)
			s.history.last.Store(r.id)
			err = r.batch.Close()
		}
		s.metrics.commitSeconds.Observe(time.Since(r.start).Seconds())
	}
	finish(r.ops, err)
}

func (s *Store) rejectQueued() {
	s.queue.close()
	for {
		ops, closed := s.queue.take(nil, maxRoundBytes, nil)
		finish(ops, s.Err())
		if closed {
			return
		}
	}
}

func finish(ops []Op, err error) {
	for _, op := range ops {
		op.Done(err)
	}
}
