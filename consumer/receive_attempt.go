package consumer

import (
	"context"
	"crypto/md5"
	"slices"

	"sqsgate/consumer/lease"
)

// A receive with a ReceiveRequestAttemptId can be retried until one of its messages changes. The ID is then spent, and
// the next receive with that ID is a new one. A partition enforces this rule for its own messages. This file extends it
// to the receives that span partitions:
//
//   - A delete or a visibility change ends the attempt in the other partitions too. They journal that, so the ID stays
//     spent after a restart or a failover.
//   - A retry first checks that every partition still has its messages. That covers the changes that name no receipt
//     handle, such as an operator's.

// Repeat serves the retry of a receive. It returns only the messages that an earlier receive with r.AttemptID has got.
func (q *Queue) Repeat(ctx context.Context, r ReceiveRequest) ([]Received, error) {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return nil, err
	}
	return q.repeat(ctx, owners, r)
}

// repeat collects from all partitions the messages of an earlier receive with the same ReceiveRequestAttemptId.
func (q *Queue) repeat(ctx context.Context, owners []*owner, r ReceiveRequest) ([]Received, error) {
	if err := q.endIfSpent(ctx, owners, r.attemptHash()); err != nil {
		return nil, err
	}

	var got []Received
	for _, o := range owners {
		c := newCall(r.input(lease.Repeat, r.Max))
		if err := o.do(ctx, c); err != nil {
			q.returnLeases(got)
			return nil, err
		}
		got = append(got, c.received...)
	}
	q.noteAttempt(&r, got) // The first response may have lacked a partition that was failing.
	return got, nil
}

// attemptHash returns the ReceiveRequestAttemptId as the partitions know it, or zero if there is none.
func (r *ReceiveRequest) attemptHash() lease.Hash {
	if r.AttemptID == "" {
		return lease.Hash{}
	}
	return md5.Sum([]byte(r.AttemptID))
}

// noteAttempt records a receive that spans partitions, if its ID can be used again.
func (q *Queue) noteAttempt(r *ReceiveRequest, got []Received) {
	if r.AttemptID == "" || r.FirstAttempt || r.Visibility <= 0 {
		return
	}
	if !slices.ContainsFunc(got, func(m Received) bool { return m.Partition != got[0].Partition }) {
		return
	}

	messages := make([]delivered, len(got))
	for i := range got {
		messages[i] = delivered{got[i].Partition, got[i].Offset, uint32(got[i].ReceiveCount)}
	}
	q.attempts.add(r.attemptHash(), messages, false)
}

// endIfSpent ends an attempt in all partitions if it has ended in one of the given owners.
func (q *Queue) endIfSpent(ctx context.Context, owners []*owner, id lease.Hash) error {
	a, known := q.attempts.withID(id)
	if !known {
		return nil
	}

	spent, err := q.isSpent(ctx, owners, &a)
	if err != nil || !spent {
		return err
	}
	if !q.endAttempt(&a) {
		return q.assignment.rejection()
	}
	q.attempts.forget(&a)
	return nil
}

// isSpent reports whether a message of an attempt has changed. A partition that is failing counts as unchanged.
func (q *Queue) isSpent(ctx context.Context, owners []*owner, a *attempt) (bool, error) {
	for partition, want := range a.countByPartition() {
		o := q.assignment.of(partition)
		if o == nil { // The partition has split, and all its messages are gone.
			return true, nil
		}
		if !slices.Contains(owners, o) {
			continue
		}

		var left int
		if o.ask(ctx, func(m *lease.Machine, now int64) { left = m.AttemptSize(a.id, now) }) != nil {
			return false, q.assignment.rejection()
		}
		if left < want {
			return true, nil
		}
	}
	return false, nil
}

// spendAttempt ends the attempt that has delivered a message, because the client has used the receipt handle.
func (q *Queue) spendAttempt(m delivered) {
	a, known := q.attempts.withMessage(m)
	if known && q.endAttempt(&a) && !a.recovered {
		q.attempts.forget(&a)
	}
}

// endAttempt ends an attempt in each of its partitions, and reports whether the open ones have accepted the event. It
// does not wait for them, so that a slow partition delays no delete in another. They apply the event before any later call.
func (q *Queue) endAttempt(a *attempt) (accepted bool) {
	accepted = true
	for partition := range a.countByPartition() {
		o := q.assignment.of(partition)
		if o != nil && o.status().serving && !o.post(attemptEnded{a.id}) {
			accepted = false
		}
	}
	return accepted
}
