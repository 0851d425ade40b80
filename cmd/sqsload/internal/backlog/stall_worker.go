package backlog

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	// stallPoll is short, because Run waits for the last receives.
	stallPoll = time.Second
	maxPutOff = 10 * time.Minute
)

// held is a received message.
type held struct {
	id      ledger.ID
	message sqs.Incoming
}

func (r *stallRun) running(ctx context.Context) bool { return ctx.Err() == nil && !r.finished.Load() }

// poll is a worker. It deletes healthy messages at once, and treats the backlog as the shape says.
func (r *stallRun) poll(ctx context.Context, conn *sqs.Conn, queue sqs.Queue) {
	o := r.options
	for r.running(ctx) {
		received, err := r.receive(conn, queue)
		if err != nil {
			r.failed(ctx, "ReceiveMessage", err)
			continue
		}
		var healthy, working []held
		for _, h := range received {
			switch {
			case h.id.Producer == healthyProducer:
				healthy = append(healthy, h)
			case o.Blocked: // It stays in flight.
			case o.PutOff && !r.putOff[h.id.Seq].Swap(true):
				r.postpone(ctx, conn, queue, h)
			default:
				working = append(working, h)
			}
		}
		r.remove(ctx, conn, queue, healthy)
		if len(working) > 0 {
			retry.Wait(ctx, o.Work, nil)
			r.remove(ctx, conn, queue, working)
		}
	}
}

// receive receives a batch and records it.
func (r *stallRun) receive(conn *sqs.Conn, queue sqs.Queue) (received []held, err error) {
	asked := time.Now()
	messages, err := conn.Receive(queue, batchSize, stallPoll, nil)
	if err != nil {
		return nil, err
	}
	responded := time.Now()
	var ids []ledger.ID
	for _, m := range messages {
		id, ours := r.identify(m.Body)
		if !ours {
			continue
		}
		if id.Producer == healthyProducer {
			r.waits.receive(id.Seq, responded)
		}
		ids = append(ids, id)
		// The next call on the connection overwrites the receipt.
		received = append(received, held{id, sqs.Incoming{Receipt: slices.Clone(m.Receipt)}})
	}
	r.ledger.Received(ids, asked, responded)
	return received, nil
}

func (r *stallRun) identify(received []byte) (id ledger.ID, ours bool) {
	digits, healthy := bytes.CutPrefix(received, []byte(healthyPrefix))
	number, err := strconv.Atoi(string(digits))
	if healthy && err == nil && number >= 0 && int64(number) < r.sent.Load() {
		return ledger.ID{Producer: healthyProducer, Seq: number, Group: -1}, true
	}
	id, ours = identify(r.ledger, received, r.options.Messages, r.options.BodyBytes)
	if r.options.Blocked {
		id.Group = 0
	}
	return id, ours
}

// postpone puts off a message until a random time after firstDue.
func (r *stallRun) postpone(ctx context.Context, conn *sqs.Conn, queue sqs.Queue, h held) {
	asked := time.Now()
	timeout := max(r.firstDue.Sub(asked), r.lease) + jitter(h.id.Seq, maxPutOff)
	timeout = timeout.Truncate(time.Second)
	change := func() ([]sqs.Rejection, error) {
		return conn.ChangeVisibilityBatch(queue, []sqs.Incoming{h.message}, timeout)
	}
	if r.persist(ctx, "ChangeMessageVisibilityBatch", change) {
		// The ledger adds its one lease time, so the renewal is dated that much before the new end.
		r.ledger.Renewed([]ledger.ID{h.id}, asked.Add(timeout-r.lease))
	}
}

// remove deletes messages.
func (r *stallRun) remove(ctx context.Context, conn *sqs.Conn, queue sqs.Queue, batch []held) {
	if len(batch) == 0 {
		return
	}
	var messages []sqs.Incoming
	for _, h := range batch {
		messages = append(messages, h.message)
		r.ledger.Deleting(h.id)
	}
	if !r.persist(ctx, "DeleteMessageBatch", func() ([]sqs.Rejection, error) { return conn.DeleteBatch(queue, messages) }) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range batch {
		r.ledger.Deleted(h.id, time.Now())
		if h.id.Producer != healthyProducer {
			r.deleted[h.id.Seq] = true
			r.result.Deleted[r.queueOf(h.id.Seq)]++
		}
	}
}

// persist repeats a batch call until the server responds to it or the run ends. It reports whether all entries
// succeeded.
func (r *stallRun) persist(ctx context.Context, action string, call func() ([]sqs.Rejection, error)) bool {
	for {
		rejected, err := call()
		failure := traffic.WholeBatch(rejected, err)
		if failure == nil {
			return true
		}
		r.failed(ctx, action, failure)
		if err == nil || !r.running(ctx) {
			return false
		}
	}
}
