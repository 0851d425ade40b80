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
// the next one until that debt is paid. It does not say whether it applies a quota at all.
type quota struct {
	paid time.Time
	// absent means that the last read which should have waited did not.
	absent bool
}

// delay returns how long a read would wait.
func (q quota) delay(now time.Time) time.Duration {
	if q.absent {
		return 0
	}
	return max(0, q.paid.Sub(now))
}

// charged returns the state after a turn has got a response.
func (q quota) charged(t *Turn, bytes int64, now time.Time) quota {
	if earliest := t.paid.Add(-burst); t.began.Before(earliest) {
		q.absent = now.Before(earliest)
	}

	if full := now.Add(-burst); q.absent || q.paid.Before(full) {
		q.paid = full
	}
	q.paid = q.paid.Add(time.Duration(bytes) * time.Second / time.Duration(t.read.Rate))
	return q
}
