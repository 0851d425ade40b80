package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// mover carries out the moves of one epoch in sequence order. Its goroutine runs only while there
// are moves, and for a while longer in an SNS subscription.
//
// A target treats its highest sequence number, and all lower ones, as written. So after a move
// fails because its target is missing or rejects the message, no later move is written until the
// journal has recorded that failure.
type mover struct {
	log          *slog.Logger
	spec         *Spec
	rules        *rules
	client       *topicClient
	pool         *partition.Pool
	assignment   *assignment
	pendingMoves *pendingMoves
	metrics      *metrics

	partition int64
	source    ydb.Source
	spawn     func(func(context.Context))
	post      func(event) // to the owner
	cache     *bodies     // used only on the owner's goroutine

	writers map[string]*partition.Sequence // by topic; used only by the goroutine
	// begun is the highest sequence number that may already be in its target, because this epoch
	// or an earlier one attempted the write.
	begun uint64

	mu       sync.Mutex
	queue    []move
	running  bool
	added    chan struct{} // signals that the queue has grown
	recorded uint64        // the journal has recorded the end of the moves up to here
	progress broadcast     // notified when recorded grows
}

// maxWriters bounds the target topics whose writer state is cached.
const maxWriters = 64

// add queues moves that are durable in the journal, with the bodies that are cached.
func (m *mover) add(moves []move) {
	if len(moves) == 0 {
		return
	}
	m.mu.Lock()
	for _, v := range moves {
		if body, ok := m.cache.take(v.offset); ok {
			v.body, v.size = &body, max(v.size, int64(len(body.Data)))
		}
		m.queue = append(m.queue, v)
	}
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

// record notes that the end of the moves up to sequence is durable.
func (m *mover) record(sequence uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if sequence > m.recorded {
		m.recorded = sequence
		m.progress.notify()
	}
}

// awaitRecord waits until the end of the moves up to sequence is durable. It returns false if ctx
// ends first.
func (m *mover) awaitRecord(ctx context.Context, sequence uint64) bool {
	return m.progress.await(ctx, func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.recorded >= sequence
	})
}

func (m *mover) run(ctx context.Context) {
	retries := retrier{log: m.log, message: "failed to move messages; retrying"}
	for {
		batch, size := m.next()
		if len(batch) == 0 {
			if !m.linger(ctx) && m.idle() {
				return
			}
			continue
		}
		done, rejected, err := m.move(ctx, batch, size)
		if ctx.Err() != nil {
			m.closeWriters()
			return // the next epoch resumes the moves
		}
		if err != nil {
			m.closeWriters()
			m.dropBodies()
			if !retries.failed(ctx, err, nil) {
				return
			}
			continue
		}
		retries.succeeded()
		last := batch[done-1].sequence
		m.post(event{kind: eventMoved, moves: rejected, sequence: last})
		if !m.spec.relayed() {
			m.metrics.moved.Add(float64(done - len(rejected)))
			m.pendingMoves.end(m, last)
		}
		m.metrics.unmovable.Add(float64(len(rejected)))
		for _, v := range rejected {
			m.log.Warn("cannot move message; it stays in its queue", slog.Int64("offset", v.offset), slog.Any("error", v.rejection))
		}
		m.mu.Lock()
		clear(m.queue[:done])
		m.queue = m.queue[done:]
		m.mu.Unlock()
		if len(rejected) > 0 && !m.awaitRecord(ctx, last) {
			m.closeWriters()
			return
		}
	}
}

// next returns the next batch of moves and its approximate size in bytes.
func (m *mover) next() (batch []move, size int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, rereads := 0, 0
	for n < min(len(m.queue), moveBatch) && rereads < moveRereads && (n == 0 || size+m.queue[n].size <= moveBatchBytes) {
		if size += m.queue[n].size; m.queue[n].body == nil {
			rereads++
		}
		n++
	}
	return m.queue[:n], size
}

// dropBodies frees the bodies of the waiting moves. No budget covers them, so they must not stay
// while a target is down. A stalled subscription also leaves its share of the cache to the others.
func (m *mover) dropBodies() {
	if m.spec.relayed() {
		m.post(event{kind: eventInspect, inspection: &inspection{ask: func(ep *epoch) { ep.bodies.clear() }, done: make(chan struct{})}})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.queue {
		m.queue[i].body = nil
	}
}

// idle reports whether the goroutine should exit because no moves are left. It closes the writers
// first, before the next goroutine can open its own.
func (m *mover) idle() bool {
	m.closeWriters()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = len(m.queue) > 0
	return !m.running
}

// move writes a batch to its targets and returns how many of its moves are finished: all of them,
// unless a target rejects one. The moves in rejected were not carried out.
func (m *mover) move(ctx context.Context, batch []move, size int64) (done int, rejected []move, err error) {
	records, err := m.read(ctx, batch)
	if err != nil {
		return 0, nil, fmt.Errorf("reading messages to move: %w", err)
	}
	if m.spec.relayed() {
		done, err = m.relay(ctx, batch, records)
		return done, nil, err
	}
	plan, err := m.plan(ctx, batch, records)
	if err != nil {
		return 0, nil, err
	}
	if rejected, err = m.absent(ctx, plan.lost, records); err != nil {
		return 0, nil, err
	}
	done = len(batch)
	tried := m.begun
	m.begun = max(m.begun, batch[len(batch)-1].sequence)
	for _, topic := range plan.topics {
		list := slices.DeleteFunc(plan.messages[topic], func(n partition.Numbered) bool { return uint64(n.Number) > batch[done-1].sequence })
		for i := range list {
			list[i].Tried = uint64(list[i].Number) <= tried
		}
		err := m.write(ctx, topic, list, size)
		var no *partition.RefusedError
		if errors.As(err, &no) {
			at := slices.IndexFunc(batch, func(v move) bool { return v.sequence == uint64(no.Number) })
			v := batch[at]
			v.rejection = no.Err
			done, rejected = at+1, append(rejected, v)
			continue
		}
		if err != nil {
			return 0, nil, fmt.Errorf("writing to %s: %w", topic, err)
		}
		if len(list) > 0 {
			m.pendingMoves.wrote(topic)
		}
	}
	rejected = slices.DeleteFunc(rejected, func(v move) bool { return v.sequence > batch[done-1].sequence })
	return done, rejected, nil
}

func (m *mover) write(ctx context.Context, topic string, list []partition.Numbered, size int64) error {
	if len(list) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout+time.Duration(size/moveSpeed)*time.Second)
	defer cancel()
	return m.writer(topic).Write(ctx, list)
}

// movePlan is where the messages of a batch go.
type movePlan struct {
	topics   []string
	messages map[string][]partition.Numbered // by topic
	lost     map[string][]move               // by topic: moves whose target queue does not exist
}

func (m *mover) plan(ctx context.Context, batch []move, records map[int64]ydb.Message) (movePlan, error) {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	settings := *m.rules.settings.Load()
	p := movePlan{messages: make(map[string][]partition.Numbered), lost: make(map[string][]move)}
	checked := make(map[Destination]error)
	for _, v := range batch {
		original, ok := records[v.offset]
		if !ok {
			continue // retention has removed it
		}
		to, record, err := m.rules.destination(m.partition, v, &original, settings)
		if err == nil {
			known := false
			if err, known = checked[to]; !known {
				err = m.client.checkTarget(ctx, to)
				checked[to] = err
			}
		}
		switch {
		case errors.Is(err, errNoTarget):
			v.rejection = err
			p.lost[to.Topic] = append(p.lost[to.Topic], v)
			continue
		case err != nil:
			return movePlan{}, err
		}
		if p.messages[to.Topic] == nil {
			p.topics = append(p.topics, to.Topic)
		}
		p.messages[to.Topic] = append(p.messages[to.Topic], m.numbered(v, record, original.WriteTime))
	}
	return p, nil
}

// read returns the messages of the moves, by offset.
func (m *mover) read(ctx context.Context, batch []move) (map[int64]ydb.Message, error) {
	found := make(map[int64]ydb.Message, len(batch))
	var offsets []int64
	for _, v := range batch {
		if v.body != nil {
			found[v.offset] = *v.body
		} else {
			offsets = append(offsets, v.offset)
		}
	}
	if len(offsets) == 0 {
		return found, nil
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	// Moves are numbered in the order of delivery, which need not be that of the
	// offsets.
	slices.Sort(offsets)
	err := m.source.Each(ctx, offsets, func(msg *ydb.Message) { found[msg.Offset] = detach(msg) })
	return found, err
}

func (m *mover) numbered(v move, r codec.Record, written int64) partition.Numbered {
	h := codec.Peek(r)
	return partition.Numbered{
		Number: int64(v.sequence), // counts from 1
		Group:  h.Group(&r, m.spec.FIFO),
		Key:    strconv.FormatInt(m.partition, 10) + "/" + strconv.FormatInt(v.offset, 10),
		Record: r,
		Since:  written, // it cannot have been moved earlier
	}
}

func (m *mover) writer(topic string) *partition.Sequence {
	if m.writers == nil {
		m.writers = make(map[string]*partition.Sequence)
	}
	if m.writers[topic] == nil {
		m.writers[topic] = m.pool.Sequence(topic, m.producer())
	}
	return m.writers[topic]
}

// producer returns the prefix of the producer IDs for this partition's moves.
func (m *mover) producer() string {
	return fmt.Sprintf("dlq/%016x/%d", m.spec.Incarnation, m.partition)
}

func (m *mover) closeWriters() {
	for _, w := range m.writers {
		w.Close()
	}
	if len(m.writers) > maxWriters {
		clear(m.writers)
	}
}
