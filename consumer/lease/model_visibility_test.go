package lease_test

import "sqsgate/consumer/lease"

func (q *model) change(offset int64, attempt uint32, ms int64, ownLease bool) lease.Outcome {
	if m := q.touch(offset); ownLease && m != nil && m.move == 0 && m.leased && attempt < m.receives {
		return lease.Expired
	}
	return q.visibility(offset, attempt, ms)
}

func (q *model) visibility(offset int64, attempt uint32, ms int64) lease.Outcome {
	m := q.touch(offset)
	switch {
	case m == nil || m.move != 0 || attempt == 0 || attempt > m.receives:
		return lease.Gone
	case q.cfg.FIFO && (!m.leased || attempt != m.receives):
		return lease.Expired
	case !m.leased:
		return lease.Done
	case q.now+ms > m.last+12*3600*1000:
		return lease.TooLong
	}
	q.hide(m, q.now+ms)
	m.leased, m.by = ms > 0, nil
	return lease.Done
}

// giveBack sets the visibility timeout to 0 and undoes the receive count. The count stays if the
// message was moved to this FIFO queue and this is its first receive.
func (q *model) giveBack(offset int64, attempt uint32) lease.Outcome {
	m := q.touch(offset)
	counts := m != nil && m.leased && m.move == 0 && attempt == m.receives && attempt > 0 &&
		(!q.cfg.FIFO || m.receives > 1 || q.sent(m) == m.WriteTime)
	if !q.cfg.FIFO && m != nil && m.leased && m.move == 0 && attempt > 0 && attempt < m.receives {
		return lease.Done // a later receive has leased it
	}
	if m != nil && m.leased && m.move == 0 && attempt == m.receives && m.twice {
		return lease.Done
	}
	outcome := q.visibility(offset, attempt, 0)
	if counts {
		m.receives--
	}
	return outcome
}

func (q *model) abandon(offset int64, attempt uint32) lease.Outcome {
	if m := q.touch(offset); m != nil && attempt == m.receives && (!q.cfg.FIFO || !m.twice && !m.inherited) {
		q.visibility(offset, attempt, 0)
	}
	return lease.Done
}
