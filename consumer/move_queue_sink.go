package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// queueSink writes dead letters and the messages of MoveBelow to other queues.
type queueSink struct {
	*mover
	writers sequences
}

func (m *queueSink) began(e *lease.Effect) {
	m.pendingMoves.begin(m.spec.Topic, m.mover, e.Sequence)
	if target := m.rules.settings.Load().DeadLetterTopic; e.DeadLetter && target != "" {
		m.pendingMoves.begin(target, m.mover, e.Sequence)
	}
}

func (m *queueSink) ended(last uint64, written int) {
	m.metrics.moved.Add(float64(written))
	m.pendingMoves.end(m.mover, last)
}

func (m *queueSink) suspend() { m.writers.suspend() }

func (m *queueSink) close() { m.writers.close() }

// write writes a batch of messages to their target queues. It stops early if a target rejects a message, if the copies
// take too much memory, or at sequence number firstLaneMove, where the producer IDs change.
func (m *queueSink) write(ctx context.Context, batch []move, records map[int64]ydb.Message, size int64) (done int, rejected []move, err error) {
	if first := slices.IndexFunc(batch, func(v move) bool { return v.sequence >= firstLaneMove }); first > 0 {
		batch = batch[:first]
	}
	plan, err := m.plan(ctx, batch, records)
	if err != nil {
		return 0, nil, err
	}
	batch = batch[:plan.count]
	size += plan.growth

	lost, err := m.absent(ctx, plan.lost, records)
	if err != nil {
		return 0, nil, err
	}
	rejected, done, err = m.holdBack(ctx, batch, &plan, lost, records)
	if err != nil {
		return 0, nil, err
	}

	tried := m.begun
	m.begun = max(m.begun, batch[done-1].sequence)
	unwritten := sequencesOf(rejected)
	for _, topic := range plan.topics {
		list := slices.DeleteFunc(plan.messages[topic], func(n partition.Numbered) bool {
			return uint64(n.Number) > batch[done-1].sequence || unwritten[uint64(n.Number)]
		})
		for i := range list {
			list[i].Tried = uint64(list[i].Number) <= tried
		}
		err := m.writers.write(ctx, topic, list, size)
		if no, ok := errors.AsType[*partition.RejectedError](err); ok {
			at := slices.IndexFunc(batch, func(v move) bool { return v.sequence == uint64(no.Number) })
			done = at + 1

			// Report only the rejections up to this move. The next write finds the later rejections again.
			rejected = slices.DeleteFunc(rejected, func(v move) bool { return v.sequence > batch[at].sequence })
			rejected = append(rejected, plan.reject(batch[at:], no.Err)...)
			continue
		}
		if err != nil {
			return 0, nil, fmt.Errorf("writing to %s: %w", topic, err)
		}
		if len(list) > 0 {
			m.pendingMoves.wrote(topic)
		}
	}
	return done, rejected, nil
}

// movePlan is where the messages of a batch go.
type movePlan struct {
	count    int   // how many leading moves of the batch it covers
	growth   int64 // how many bytes the copies have gained, above all by decompression for an envelope
	topics   []string
	messages map[string][]partition.Numbered // by topic
	lost     map[string][]move               // by topic: moves whose target queue does not exist, or would reject them
	ordered  map[uint64]route                // by sequence: the moves that must keep the order of their groups
}

func (m *queueSink) plan(ctx context.Context, batch []move, records map[int64]ydb.Message) (movePlan, error) {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	settings := *m.rules.settings.Load()
	p := movePlan{messages: make(map[string][]partition.Numbered), lost: make(map[string][]move)}
	if m.spec.FIFO {
		p.ordered = make(map[uint64]route)
	}
	type result struct {
		topic targetTopic
		err   error
	}
	checked := make(map[Destination]result)
	for _, v := range batch {
		if p.growth > m.refusals.batchBytes() {
			break
		}
		p.count++

		stored, ok := records[v.offset]
		if !ok || v.abandoned {
			continue // Retention has removed the message, or the message stays in its source queue.
		}

		original := m.rules.record(&stored)
		to, record, err := m.rules.destination(m.partition, v, &stored, original, settings)
		p.growth += int64(max(len(record.Data)-len(original.Data), 0))
		if m.spec.FIFO {
			p.ordered[v.sequence] = route{group: m.groupOf(&stored), topic: to.Topic}
		}
		if err == nil {
			target, known := checked[to]
			if !known {
				target.topic, target.err = m.checkTarget(ctx, &v, to)
				checked[to] = target
			}
			err = cmp.Or(target.err, target.topic.check(&record))
		}
		switch {
		case errors.Is(err, errNoTarget), errors.Is(err, errUnfit):
			v.rejection = err
			p.lost[to.Topic] = append(p.lost[to.Topic], v)
			continue
		case err != nil:
			return movePlan{}, err
		}
		if p.messages[to.Topic] == nil {
			p.topics = append(p.topics, to.Topic)
		}
		n := m.numbered(v, record, stored.WriteTime)
		if v.sequence < firstLaneMove && lacksGroup(original) {
			n.Group = "" // A partition.Sequence must choose the partition that an earlier attempt has chosen.
		}
		p.messages[to.Topic] = append(p.messages[to.Topic], n)
	}
	return p, nil
}
