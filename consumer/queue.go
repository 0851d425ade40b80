package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// prepareTimeout bounds the calls that come before a read session.
const prepareTimeout = 10 * time.Second

// parts holds the components that a queue, its session, its owners and their epochs share. Each is
// safe for concurrent use.
type parts struct {
	*process
	log        *slog.Logger
	spec       *Spec
	rules      *rules
	client     *topicClient
	mandate    mandate
	watermarks *watermarks
	pace       *snapshotPace
	assignment *assignment
	window     *window // FIFO queues only, like lineage
	lineage    *lineage
	waits      *waitList
	used       *atomic.Int64 // time of the last request, ns since the epoch
}

// unusedAfter is how long after its last request the silent sessions of a queue are still probed.
const unusedAfter = 30 * time.Second

// unused reports whether no client has needed the queue lately.
func (p *parts) unused() bool {
	return time.Since(time.Unix(0, p.used.Load())) >= unusedAfter && !p.waits.waiting() && !p.spec.relayed()
}

// Queue is the shared consumer of one queue: its read session, the owners of its partitions and
// its long polls.
type Queue struct {
	parts
	forget func() // takes the queue out of its Consumer
	// closingIdle is set while closeIfIdle runs for the queue.
	closingIdle atomic.Bool
	cancel      context.CancelFunc
	stopping    chan struct{} // closed first on stop: owners end gracefully
	done        chan struct{} // closed when everything has ended
	stopOnce    sync.Once

	rotate atomic.Uint32
	sent   atomic.Bool // Reserve has been called
}

func newQueue(c *Consumer, spec Spec) *Queue {
	m := mandate{c.opts.Home, spec.Key()}
	p := parts{
		process:    c.process,
		log:        c.log.With(slog.String("topic", spec.Topic), slog.String("consumer", spec.Consumer)),
		spec:       &spec,
		rules:      newRules(&spec, &c.opts),
		client:     &topicClient{Spec: &spec, topics: c.opts.Topics, journalTopic: c.journalPath(&spec)},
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

// start runs the queue until stop. If after is not nil, it first waits for it to be closed.
func (q *Queue) start(after <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	q.cancel = cancel
	go func() {
		defer close(q.done)
		defer cancel()
		defer q.window.account.close()
		if after != nil {
			<-after
		}
		q.run(ctx)
	}()
}

// stop stops the queue gracefully: waiting calls fail with final, and the owners write snapshots. It
// returns when everything has stopped, and aborts whatever takes too long.
func (q *Queue) stop(final error) { q.stopWithin(final, releaseTimeout+2*drainTimeout) }

// stopWithin is stop with an explicit timeout.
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

// fail makes all waiting and future calls return final.
func (q *Queue) fail(final error) {
	q.assignment.fail(final)
	q.waits.close(final)
}

// run keeps a read session open until the queue is stopped.
func (q *Queue) run(ctx context.Context) {
	missing := 0
	var line repeats.Line
	serve := q.session
	if q.mandate.clustered() {
		serve = q.serveClustered
	}
	for attempt := 0; ; attempt++ {
		var opened bool
		var err error
		if missing > 0 { // serve makes several calls at once, and fences journals before it knows the topic
			err = q.client.checkExists(ctx)
		}
		if err == nil {
			opened, err = serve(ctx)
		}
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
			q.waits.respondAll(ErrQueueGone)
		}
		if missing == maxMissing {
			q.log.Warn("closing queue: its topic or consumer does not exist", slog.Any("error", err))
			q.forget()
			return
		}
		if !q.pauseOrStop(ctx, attempt) {
			return
		}
	}
}

// maxMissing is how many consecutive attempts, about a minute in all, may find the topic or consumer
// missing before the queue is closed. The next request reopens it.
const maxMissing = 30

// isGone reports whether err means that the queue's topic or consumer does not exist.
func isGone(err error) bool {
	return ydb.Missing(err) || errors.Is(err, errAnotherTopic)
}

// pauseOrStop waits for the backoff. It returns false if the queue is stopping.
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

// prepare describes the partitions of the data topic and ensures that the journal topic exists. The
// journal is created only once the data topic has been found, so that a deleted queue leaves none.
func (q *Queue) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	q.assignment.reset()
	q.window.reset()
	q.lineage.reset()
	var described *Ydb_Topic.DescribeTopicResult
	var describing sync.WaitGroup
	describing.Go(func() { described, _ = q.journals.Describe(ctx, q.client.journalTopic) }) // EnsureDescribed tries again
	err := q.loadTopology(ctx)
	if err != nil {
		cancel()
	}
	if describing.Wait(); err != nil {
		return err
	}
	info, err := q.journals.EnsureDescribed(ctx, q.client.journalTopic, described)
	if err != nil {
		return err
	}
	q.client.journalPartitions, q.client.journalRetention = info.Partitions, info.Kept
	q.pace.setSpeed(info.Speed)
	return nil
}

// configure applies new settings.
func (q *Queue) configure(s Settings) {
	if !q.rules.configure(s) {
		return
	}
	for _, o := range q.assignment.serving() {
		o.post(event{kind: eventConfigure})
	}
}
