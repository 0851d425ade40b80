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

// giveBack takes back one response. The last one ends the lease and undoes the receive count.
func (q *model) giveBack(offset int64, attempt uint32) lease.Outcome {
	m := q.touch(offset)
	switch {
	case m == nil || m.move != 0 || attempt == 0 || attempt > m.receives:
		return lease.Gone
	case (attempt < m.receives || m.forced) && q.cfg.FIFO:
		return lease.Expired
	case attempt < m.receives || m.forced:
		return lease.Done
	case q.cfg.FIFO && (m.inherited || m.repeats > 0):
		m.repeats = max(0, m.repeats-1)
		return lease.Done
	}
	q.visibility(offset, attempt, 0)
	m.receives--
	m.inherited = true
	m.approximate = q.cfg.FIFO && m.receives == 0
	return lease.Done
}

func (q *model) abandon(offset int64, attempt uint32) lease.Outcome {
	if m := q.touch(offset); m != nil && attempt == m.receives && (!q.cfg.FIFO || m.repeats == 0 && !m.inherited) {
		q.visibility(offset, attempt, 0)
	}
	return lease.Done
}
