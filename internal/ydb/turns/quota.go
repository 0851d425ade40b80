package turns

import "time"

// burst is for how long a server lets unused quota accumulate.
const burst = time.Second

type partition struct {
	topic string
	id    int64
}

func (r Read) partition() partition { return partition{r.Topic, r.Partition} }

// quota estimates the state of a partition's read quota. The server charges a read after it has run, and delays
// the next one until that debt is paid. A server may also apply no quota at all.
type quota struct {
	paidAt time.Time // when the debt of the earlier reads is paid
	// unenforced means that the last read which should have waited did not.
	unenforced bool
}

// delay returns how long a read would wait.
func (q quota) delay(now time.Time) time.Duration {
	if q.unenforced {
		return 0
	}
	return max(0, q.paidAt.Sub(now))
}

// charged returns the state after a turn has got a response.
func (q quota) charged(t *Turn, bytes int64, now time.Time) quota {
	if earliest := t.quotaPaidAt.Add(-burst); t.admittedAt.Before(earliest) {
		q.unenforced = now.Before(earliest)
	}

	if full := now.Add(-burst); q.unenforced || q.paidAt.Before(full) {
		q.paidAt = full
	}
	q.paidAt = q.paidAt.Add(time.Duration(bytes) * time.Second / time.Duration(t.read.Rate))
	return q
}
