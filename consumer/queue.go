package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// prepareTimeout bounds the calls that come before a read session.
const prepareTimeout = 10 * time.Second

// parts are what a queue is made of, for all that serves it. Each part may be used by
// several goroutines.
type parts struct {
	*process
	log        *slog.Logger
	spec       *Spec
	rules      *rules
	remote     *remote
	mandate    mandate
	watermarks *watermarks
	pace       *snapshotPace
	assignment *assignment
	window     *window // FIFO queues only, as lineage
	lineage    *lineage
	waits      *waitList
	used       *atomic.Int64 // time of the last request, ns since the epoch
}

// unusedAfter is how long after its last request the silent sessions of a queue are still probed.
const unusedAfter = 30 * time.Second

// unused reports whether no client has needed the queue lately.
func (p *parts) unused() bool {
	return time.Since(time.Unix(0, p.used.Load())) >= unusedAfter && !p.waits.waiting()
}

// Queue is the shared consumer of one queue: a read session, the owners of the
// partitions it was given, and the receives that wait.
type Queue struct {
	parts
	forget func() // takes the queue out of its Consumer
	// closingIdle: it is being looked at whether the queue can be closed.
	closingIdle atomic.Bool
	cancel      context.CancelFunc
	stopping    chan struct{} // closed first on stop: owners end gracefully
	done        chan struct{} // closed when everything has ended
	stopOnce    sync.Once

	rotate atomic.Uint32
}

func newQueue(c *Consumer, spec Spec) *Queue {
	m := mandate{c.opts.Home, spec.Key()}
	p := parts{
		process:    c.process,
		log:        c.log.With(slog.String("topic", spec.Topic), slog.String("consumer", spec.Consumer)),
		spec:       &spec,
		rules:      newRules(&spec, &c.opts),
		remote:     &remote{Spec: &spec, topics: c.opts.Topics, journalTopic: c.journalPath(&spec)},
		mandate:    m,
		watermarks: newWatermarks(),
		pace:       new(snapshotPace),
		assignment: newAssignment(m),
		waits:      new(waitList),
		used:       new(atomic.Int64),
	}
	p.window = newWindow(&p)
	p.lineage = newLineage(&p)
	q := &Queue{
		parts: p, forget: func() { c.Forget(spec.Topic, spec.Consumer, spec.Incarnation) },
		cancel: func() {}, stopping: make(chan struct{}), done: make(chan struct{}),
	}
	q.touch()
	return q
}

// start runs the queue until stop; it begins once after, if any, is closed.
func (q *Queue) start(after <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	q.cancel = cancel
	go func() {
		defer close(q.done)
		defer cancel()
		if after != nil {
			<-after
		}
		q.run(ctx)
	}()
}

// stop ends the queue gracefully: every call that waits is answered with final,
// journals get their snapshots. It returns when everything has ended; what does
// not end by itself is cut short.
func (q *Queue) stop(final error) { q.stopWithin(final, releaseTimeout+2*drainTimeout) }

// stopWithin is stop with the time after which what has not ended is cut short.
func (q *Queue) stopWithin(final error, most time.Duration) {
	q.stopOnce.Do(func() {
		q.fail(final)
		close(q.stopping)
	})
	t := time.NewTimer(most)
	defer t.Stop()
	select {
	case <-q.done:
	case <-t.C:
		q.cancel()
		<-q.done
	}
}

// fail ends what waits with final, and everything that comes after.
func (q *Queue) fail(final error) {
	q.assignment.fail(final)
	q.waits.close(final)
}

// run keeps a read session open until the queue is stopped.
func (q *Queue) run(ctx context.Context) {
	missing := 0
	var line repeats.Line
	serve := q.session
	if q.mandate.atHome() {
		serve = q.serveAtHome
	}
	for attempt := 0; ; attempt++ {
		opened, err := serve(ctx)
		if opened {
			attempt = 0
			line.Over()
		}
		select {
		case <-q.stopping:
			return
		case <-ctx.Done():
			return
		default:
		}
		gone := isGone(err)
		if gone {
			missing++
		} else {
			missing = 0
		}
		if err != nil && missing < 2 && !errors.Is(err, ErrMoved) && line.News(err) {
			q.log.Warn("read session ended", slog.Any("error", err), slog.Int("attempt", attempt))
		}
		q.assignment.setError(err)
		if gone {
			q.waits.answerAll(ErrQueueGone)
		}
		if missing == maxMissing {
			q.log.Warn("queue is given up: it is not there", slog.Any("error", err))
			q.forget()
			return
		}
		if !q.pauseOrStop(ctx, attempt) {
			return
		}
	}
}

// maxMissing is how often a topic or consumer is looked for in vain before the queue
// ends: about a minute. The next request opens it again.
const maxMissing = 30

// isGone tells that the topic or the consumer of the queue does not exist (any more).
func isGone(err error) bool {
	return ydb.Missing(err) || errors.Is(err, errAnotherTopic)
}

// pauseOrStop waits before the next attempt; false = the queue ends.
func (q *Queue) pauseOrStop(ctx context.Context, attempt int) bool {
	if !retry.Wait(ctx, backOff(attempt), q.stopping) {
		return false
	}
	select {
	case <-q.stopping:
		return false
	default:
		return true
	}
}

// prepare learns the partitions of the data topic and makes the journal topic.
func (q *Queue) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	q.assignment.reset()
	q.window.reset()
	q.lineage.reset()
	if err := q.learn(ctx); err != nil {
		return err
	}
	made, err := q.journals.Ensure(ctx, q.remote.journalTopic)
	if err != nil {
		return err
	}
	q.remote.journalPartitions, q.remote.journalKept = made.Partitions, made.Kept
	q.pace.setSpeed(made.Speed)
	return nil
}

// configure takes new settings over.
func (q *Queue) configure(s Settings) {
	if !q.rules.configure(s) {
		return
	}
	for _, o := range q.assignment.serving() {
		o.post(event{kind: eventConfigure})
	}
}
