package load

import (
	"context"
	"sync"
	"time"
)

const (
	// settleExtra is how long after the visibility timeout a message may still be
	// on its way before it counts as lost.
	settleExtra = 15 * time.Second
	// silence is how long the settling goes on with a server that does not answer.
	silence = 10 * time.Second
	// settleLimit bounds the settling while messages still come. A longer load may
	// have left more behind: it has as much time as it took.
	settleLimit = 2 * time.Minute
)

const (
	silent = "the server no longer answered when the rest was to be fetched"
	behind = "messages still came when the time to fetch the rest was over"
)

// finish fetches what is left, where the scenario receives, and tells why the
// run is not whole.
func (r *run) finish(ctx context.Context) (cut string) {
	if ctx.Err() == nil && r.options.receives() {
		cut = r.settle(ctx)
	}
	if ctx.Err() != nil {
		return "interrupted"
	}
	return cut
}

// rest is what has not come yet. It is over when nothing is, or when no more of
// it comes although every lease has ended.
type rest struct {
	patience time.Duration
	missing  func() int64

	mu     sync.Mutex
	fewest int64
	since  time.Time // when there were fewer than ever before
}

func newRest(missing func() int64, patience time.Duration, now time.Time) *rest {
	return &rest{patience: patience, missing: missing, fewest: missing(), since: now}
}

func (l *rest) over(now time.Time) bool {
	n := l.missing()
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < l.fewest {
		l.fewest, l.since = n, now
	}
	return n == 0 || now.Sub(l.since) >= l.patience
}

// settle receives until every answered send has come or cannot be on its way
// any more. A server that does not answer leaves that open.
func (r *run) settle(ctx context.Context) (cut string) {
	begin := time.Now()
	o := &r.options
	queue := newRest(r.remaining, o.Visibility+settleExtra, begin)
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
	r.answered.Store(begin.UnixNano())
	watch := r.interruptSilence()
	end := begin.Add(max(settleLimit, o.Duration, 2*(o.Visibility+settleExtra)))
	r.phase(ctx, window{}, pacer{}, end, func(w *worker) func(time.Time) bool {
		empty := 0 // consecutive responses without a message of this run
		return func(due time.Time) bool {
			if queue.over(time.Now()) && empty >= sweep || w.conn.Interrupted() {
				return false
			}
			w.take(due, batchSize)
			switch {
			case w.got > 0 && len(w.ids) > 0:
				empty = 0
			case w.backoff == 0:
				empty++
			}
			return true
		}
	})
	watch()
	switch {
	case r.ledger.Owed() > 0 && r.unanswered() >= silence:
		return silent
	case !queue.over(time.Now()):
		return behind
	}
	return r.settleReaders(ctx, end)
}

// remaining is what the queue still owes. Processes that share a load do not know what the others
// have had: for them something is missing as long as anything comes.
func (r *run) remaining() int64 {
	if r.options.shared() {
		return 1<<62 - r.ledger.Seen()
	}
	return r.ledger.Owed()
}

// settleReaders waits for the readers of the topic, which go on by themselves.
func (r *run) settleReaders(ctx context.Context, end time.Time) (cut string) {
	if r.topics == nil {
		return ""
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for _, c := range r.topics.readers {
		left := newRest(c.ledger.Missing, settleExtra, time.Now())
		for !left.over(time.Now()) {
			if !pause(ctx, timer, time.Now().Add(emptyPause)) || time.Now().After(end) {
				return behind
			}
		}
	}
	return ""
}

// unanswered is how long no receive was answered.
func (r *run) unanswered() time.Duration { return time.Since(time.Unix(0, r.answered.Load())) }

// interruptSilence ends the workers' calls when no receive was answered for too
// long.
func (r *run) interruptSilence() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for r.unanswered() < silence {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
		for _, w := range r.workers {
			w.conn.Interrupt()
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
