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

func (m *message) delivery() lease.Delivery {
	return lease.Delivery{
		Offset: m.Offset, Receives: m.receives, Pauses: m.pauses, FirstReceived: m.first, Received: m.last, Deadline: m.until,
	}
}

// giveBack takes back one response. The last one ends the lease and undoes the receive count.
func (q *model) giveBack(offset int64, attempt uint32) lease.Outcome {
	m := q.touch(offset)
	if outcome, late := q.tooLateToUndo(m, attempt); late {
		return outcome
	}
	if q.cfg.FIFO && (m.inherited || m.repeats > 0) {
		m.repeats = max(0, m.repeats-1)
	} else {
		q.uncount(m)
	}
	return lease.Done
}

func (q *model) tooLateToUndo(m *message, attempt uint32) (lease.Outcome, bool) {
	if m == nil || m.move != 0 || attempt == 0 || attempt > m.receives {
		return lease.Gone, true
	}
	late := attempt < m.receives || m.forced || m.paused
	if q.cfg.FIFO {
		return lease.Expired, late
	}
	return lease.Done, late
}

func (q *model) uncount(m *message) {
	q.visibility(m.Offset, m.receives, 0)
	m.receives--
	m.inherited = true
	m.approximate = q.cfg.FIFO && m.receives == 0
}

// actOnLease applies a Delete, Visibility, Return, Abandon or Undo.
func (q *model) actOnLease(in lease.Input) lease.Outcome {
	replaced := q.replaced(in)
	switch {
	case replaced && in.Kind == lease.Abandon:
		return lease.Done
	case replaced:
		return lease.Expired
	case in.Kind == lease.Delete:
		return q.delete(in.Offset, in.Attempt)
	case in.Kind == lease.Visibility:
		return q.change(in.Offset, in.Attempt, in.Visibility, in.OwnLease)
	case in.Kind == lease.Abandon:
		return q.abandon(in.Offset, in.Attempt)
	case in.Kind == lease.Return:
		return q.giveBack(in.Offset, in.Attempt)
	}
	return q.undo(in)
}

func (q *model) abandon(offset int64, attempt uint32) lease.Outcome {
	if m := q.touch(offset); m != nil && attempt == m.receives && (!q.cfg.FIFO || m.repeats == 0 && !m.inherited) {
		q.visibility(offset, attempt, 0)
	}
	return lease.Done
}
