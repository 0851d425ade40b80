package load

import (
	"context"
	"sync"
	"time"

	"sqsgate/internal/retry"
)

const (
	// settleExtra is how long after the visibility timeout a message may still
	// arrive before it counts as lost.
	settleExtra = 15 * time.Second
	// silence is how long settling waits for an unresponsive server.
	silence = 10 * time.Second
	// maxSettleWait limits the long polls while settling, so that an empty queue does not look like an unresponsive server.
	maxSettleWait = time.Second
	// settleLimit bounds settling while messages still arrive. A longer load may leave
	// a larger backlog, so its own duration is the bound.
	settleLimit = 2 * time.Minute
	// maxAwaitedVisibility is the longest visibility timeout for which a run waits until undeleted messages return.
	maxAwaitedVisibility = time.Minute
)

// Reasons for aborting a run. They are values of the JSON field "cut".
const (
	stopped = "interrupted"
	silent  = "the server no longer answered when the rest was to be fetched"
	behind  = "messages still came when the time to fetch the rest was over"
)

// awaitsUndeleted reports whether a message that was left undeleted counts as lost unless it returns. That cannot be
// required if another process may receive the message, or if the queue may have a redrive policy of its own.
func (o *Options) awaitsUndeleted() bool {
	ownQueue := o.Queue == "" && !o.shared()
	return o.MaxReceives > 0 || (ownQueue && o.Visibility <= maxAwaitedVisibility)
}

// finish receives the remaining messages if the scenario receives. It returns why the
// run was aborted, or "".
func (r *run) finish(ctx context.Context) (cut string) {
	if ctx.Err() == nil && r.options.receives() {
		cut = r.settle(ctx)
	}
	if ctx.Err() != nil {
		return stopped
	}
	return cut
}

// outstanding tracks the messages that have not arrived yet. The wait is over when none
// is left, or when their number has not fallen for the time in patience.
type outstanding struct {
	patience time.Duration
	missing  func() int64

	mu     sync.Mutex
	fewest int64
	since  time.Time // when fewest last decreased
	failed time.Time // see noteFailedReceive
}

func newOutstanding(missing func() int64, patience time.Duration, now time.Time) *outstanding {
	return &outstanding{patience: patience, missing: missing, fewest: missing(), since: now}
}

func (l *outstanding) over(now time.Time) bool {
	n := l.missing()
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < l.fewest {
		l.fewest = n
		l.since = now
	}
	return n == 0 || now.Sub(l.since) >= l.patience
}

// noteFailedReceive records a receive whose messages may now be in flight, although they did not arrive. Failures after
// the end of patience are ignored, so they can at most double the wait.
func (l *outstanding) noteFailedReceive(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) < l.patience {
		l.failed = now
	}
}

// mayReturn reports whether the messages of a failed receive can still arrive.
func (l *outstanding) mayReturn(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fewest > 0 && now.Sub(l.failed) < l.patience
}

// settle receives until every acknowledged message has arrived or can no longer arrive.
// It aborts the run if the server stops responding.
func (r *run) settle(ctx context.Context) (cut string) {
	begin := time.Now()
	o := &r.options
	queue := newOutstanding(r.remaining, o.Visibility+settleExtra, begin)
	// A rejected send that was stored anyway is not owed, so it shows only if the queue is read to its end.
	sweep := 0
	if r.ledger.Result(false).Rejected > 0 {
		sweep = len(r.queues)
	}
	if queue.over(begin) && r.topics == nil && sweep == 0 {
		return ""
	}
	r.settling.Store(true)
	r.series.Phase("settle", begin)
	r.responded.Store(begin.UnixNano())
	watch := r.interruptSilence()
	end := begin.Add(max(settleLimit, o.Duration, 2*(o.Visibility+settleExtra)))
	r.phase(ctx, &pacer{}, end, func(w *worker) func(time.Time) bool {
		empty := 0 // consecutive responses without a message of this run
		return func(due time.Time) bool {
			now := time.Now()
			drained := queue.over(now) && !queue.mayReturn(now) && empty >= sweep
			if drained || w.conn.Interrupted() {
				return false
			}
			w.take(due, batchSize)
			switch {
			case w.got > 0 && len(w.ids) > 0:
				empty = 0
			case w.backoff == 0:
				empty++
			default:
				queue.noteFailedReceive(time.Now())
			}
			return true
		}
	})
	watch()
	switch {
	case r.ledger.Owed() > 0 && r.sinceLastResponse() >= silence:
		return silent
	case !queue.over(time.Now()):
		return behind
	}
	return r.settleReaders(ctx, end)
}

// remaining counts the messages that the queue must still deliver. A process in a distributed run does
// not know what the others received, so it returns a number that falls as long as anything arrives.
func (r *run) remaining() int64 {
	if r.options.shared() {
		return 1<<62 - r.ledger.Seen()
	}
	return r.ledger.Owed()
}

// settleReaders waits for the topic readers, which run independently.
func (r *run) settleReaders(ctx context.Context, end time.Time) (cut string) {
	if r.topics == nil {
		return ""
	}
	for _, c := range r.topics.readers {
		left := newOutstanding(c.ledger.Missing, settleExtra, time.Now())
		for !left.over(time.Now()) {
			if !retry.Wait(ctx, emptyPause, nil) || time.Now().After(end) {
				return behind
			}
		}
	}
	return ""
}

// sinceLastResponse returns the time since the last response to a receive.
func (r *run) sinceLastResponse() time.Duration { return time.Since(time.Unix(0, r.responded.Load())) }

// interruptSilence interrupts the workers' calls if no receive gets a response for too long.
func (r *run) interruptSilence() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for r.sinceLastResponse() < silence {
			if !retry.Wait(ctx, time.Second, nil) {
				return
			}
		}
		r.pool.interrupt()
	}()
	return func() {
		cancel()
		<-done
	}
}
