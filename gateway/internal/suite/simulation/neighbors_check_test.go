package simulation_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// sharedRecord is a record in the topic of a neighborsRun.
type sharedRecord struct {
	id, body string
	// copyOf is the queue whose redrive or replay has written it, or nil for an original. It follows from the producer ID, and
	// not from the metadata that the queues go by.
	copyOf *simNeighbor
}

func (r *neighborsRun) check() {
	records := r.readShared()
	for _, n := range r.neighbors {
		r.checkDeliveries(n, records)
		r.checkOrder(n, records)
		r.wantCounts(n.queue, 0, 0, 0)
		r.wantCounts(n.dead, 0, 0, 0)
		for _, task := range r.All[0].Catalog.Tasks(n.queue.name) {
			if task.Status != catalog.TaskCompleted {
				r.fail("the replay of %s is %s: %s", n.queue.name, task.Status, task.Reason)
			}
		}
	}
	r.wantCommitted(r.neighbors[0].queue)

	originals := make(map[string]int)
	for _, record := range records {
		repeated := r.subscribed.fifo && originals[record.body] > 0
		if record.copyOf == nil && !repeated {
			originals[record.body]++
		}
	}
	if got := r.countBodies(r.subscribed); !maps.Equal(got, originals) {
		r.fail("the subscription has delivered %v, want %v", got, originals)
	}
}

// readShared returns the records of the topic. Those of a group are in order.
func (r *neighborsRun) readShared() (records []sharedRecord) {
	q := r.entry(r.neighbors[0].queue.name)
	for _, p := range r.describe(q.Topic).Partitions {
		var messages []ydb.Message
		r.persist(func(ctx context.Context) error {
			messages = nil
			log := ydb.SourceOf(r.All[0].Conn.Topics(), q.Topic, p.ID)
			return log.Tail(ctx, 0, time.UnixMilli(0), func(m *ydb.Message) { messages = append(messages, *m) })
		})

		for _, m := range messages {
			id := codec.SaltedMessageID("/local", q.Topic, q.IDSalt, p.ID, m.Offset)
			record := sharedRecord{id: id, body: string(m.Data), copyOf: r.copierOf(m.ProducerID)}
			records = append(records, record)
			if record.copyOf != nil && len(p.Parents) > 0 {
				r.hit(hitCopyInChild, 1)
			}
		}
	}
	return records
}

// copierOf returns the queue whose redrives or replays use a producer ID, or nil.
func (r *neighborsRun) copierOf(producer string) *simNeighbor {
	for _, n := range r.neighbors {
		if strings.HasPrefix(producer, fmt.Sprintf("dlq/%016x/", r.entry(n.dead.name).Incarnation)) {
			r.hit(hitRedrivenCopy, 1)
			return n
		}
		for _, task := range r.All[0].Catalog.Tasks(n.queue.name) {
			if strings.HasPrefix(producer, "replay/"+task.ID) {
				r.hit(hitReplayedCopy, 1)
				return n
			}
		}
	}
	return nil
}

// checkDeliveries checks that a queue has had every original and its own copies, and no others.
func (r *neighborsRun) checkDeliveries(n *simNeighbor, records []sharedRecord) {
	had := slices.Clone(n.received)
	for _, letter := range r.readTopic(n.dead.path()) { // All receives of a dead letter may have lost their responses.
		for _, item := range letter.Metadata {
			if item.GetKey() == "__sqs_message_id" {
				had = append(had, string(item.GetValue()))
			}
		}
	}

	originals := make(map[string]bool)
	for _, record := range records {
		delivered := slices.Contains(had, record.id)
		switch {
		case record.copyOf == nil:
			originals[record.body] = originals[record.body] || delivered
		case record.copyOf == n && !delivered:
			r.fail("%s has missed its copy %s of %s", n.queue.name, record.id, record.body)
		case record.copyOf != n && delivered:
			r.fail("%s has delivered the copy %s of %s for %s", n.queue.name, record.id, record.body, record.copyOf.queue.name)
		}
	}

	for _, body := range r.acknowledged {
		if !originals[body] {
			r.fail("%s has missed the original of %s", n.queue.name, body)
		}
	}
}

// checkOrder checks that a FIFO queue has delivered each group in the order of the topic.
func (r *neighborsRun) checkOrder(n *simNeighbor, records []sharedRecord) {
	if !n.queue.fifo {
		return
	}

	last := make(map[string]int)
	for _, record := range records {
		at := slices.Index(n.received, record.id)
		group, _, _ := strings.Cut(record.body, "-")
		if at >= 0 && at < last[group] {
			r.fail("%s has delivered %s (%s) ahead of %s", n.queue.name, record.id, record.body, n.received[last[group]])
		}
		last[group] = max(last[group], at)
	}
}
