package consumer

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/internal/rotation"
	"sqsgate/consumer/lease"
)

// planners lends each receive the memory for its plan. All queues of a Consumer share it.
type planners struct{ pool sync.Pool }

// get returns a planner that holds the states that the owners have published.
func (s *planners) get(owners []*owner) *rotation.Planner {
	p, ok := s.pool.Get().(*rotation.Planner)
	if !ok {
		p = new(rotation.Planner)
	}

	p.Partitions = slices.Grow(p.Partitions[:0], len(owners))[:len(owners)]
	for i, o := range owners {
		o.copyOffer(&p.Partitions[i])
	}
	return p
}

func (s *planners) put(p *rotation.Planner) { s.pool.Put(p) }

// ask sends a receive request to one partition after another, until r.Max messages are selected or a request fails. It
// appends the requests to calls, and the caller must wait for them.
func (q *Queue) ask(ctx context.Context, owners []*owner, r ReceiveRequest, calls []*call) ([]*call, error) {
	if len(owners) == 1 {
		return q.askInOrder(ctx, owners, []rotation.Step{{Index: 0}}, r, calls)
	}

	planner := q.planners.get(owners)
	defer q.planners.put(planner)

	// A second request to a partition would select the same messages again if they stay visible, or if it has the same
	// ReceiveRequestAttemptId.
	askOnce := q.spec.FIFO || r.Visibility <= 0
	return q.askInOrder(ctx, owners, planner.Plan(&q.turns, askOnce), r, calls)
}

// askInOrder takes the steps of a plan for ask. It does not wait for one partition's journal write before it asks the
// next, so that the writes overlap.
func (q *Queue) askInOrder(ctx context.Context, owners []*owner, steps []rotation.Step, r ReceiveRequest, calls []*call) ([]*call, error) {
	began := time.Now()
	count := 0
	room := q.opts.MaxResponseBytes

	for i, step := range steps {
		o := owners[step.Index]
		ready := o.status().hasReady
		if count > 0 && !ready && step.Idle {
			break
		}
		if count > 0 && !ready {
			continue // Another receive has taken the partition's messages.
		}
		if r.Wait > 0 && !ready && i > 0 { // The first partition is always asked, so that a stopped queue rejects the poll.
			continue // This partition will serve the long poll once it has messages.
		}
		if count > 0 && step.Again && time.Since(began) >= r.Visibility {
			continue // The messages that the partition has selected may be visible again.
		}

		// Choose the partition at which the next receive starts. If this partition only tops up the response, the earlier
		// partitions are empty, so start here next time. Advancing by just one position would let this partition top up several
		// responses in a row.
		served := step
		if count > 0 {
			served = steps[i-1]
		}
		if ready && !served.OutOfTurn {
			q.turns.ContinueAfter(owners[served.Index].partition)
		}

		in := r.input(lease.Receive, r.Max-count)
		in.Room = room
		in.Scope = step.Scope
		c := newCall(in)
		if in.Max > 1 && mayHaveMessages(owners, steps[i+1:]) {
			c.chosen = make(chan struct{})
		}
		if !o.post(c) {
			return calls, q.assignment.rejection()
		}
		calls = append(calls, c)

		n, ok := c.awaitChoice(ctx)
		if !ok {
			break
		}
		count += n
		room -= c.bytes
		if count >= r.Max || room <= 0 {
			break
		}
	}
	return calls, nil
}

// mayHaveMessages reports whether the remaining steps of a receive are likely to find messages.
func mayHaveMessages(owners []*owner, steps []rotation.Step) bool {
	if len(steps) == 0 {
		return false
	}
	return !steps[0].Idle || owners[steps[0].Index].status().hasReady
}
