package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/ledger"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
)

// fillTimeout bounds the filling of a queue that is to be drained.
const fillTimeout = 30 * time.Minute

// removeTimeout bounds the removal of the run's queue.
const removeTimeout = 5 * time.Second

// ErrCut means that a run was aborted. The report gives the reason, and loss is not checked.
var ErrCut = errors.New("the run was aborted")

// run is what the workers of one run share.
type run struct {
	options Options
	loading context.Context //nolint:containedctx // ends with the load; workers use it within an operation
	name    string          // random, in every body; the same in all processes that share the load
	queues  []sqs.Queue
	ledger  *ledger.Ledger
	bodies  *bodies
	series  *series.Recorder
	workers []*worker
	topics  *topicSide   // nil: the load uses SQS alone
	left    atomic.Int64 // messages that may still be sent

	deadLetterQueues []sqs.Queue // one with MaxReceives, else none
	collector        *worker     // drains it; nil without MaxReceives

	settling  atomic.Bool                        // everything is deleted from now on
	enough    atomic.Pointer[context.CancelFunc] // ends the load; nil outside the load
	responded atomic.Int64                       // time of the last response to a receive, in Unix nanoseconds
}

// Run runs the load and returns its report, which includes failed requests and
// violations. A nil report means that the load never started. A report may come with
// an error, for example if the run was aborted (ErrCut) or a queue could not be deleted.
func Run(ctx context.Context, options Options) (*report.Run, error) {
	options = options.withDefaults()
	if err := options.validate(); err != nil {
		return nil, err
	}
	r := &run{options: options, loading: ctx, name: strconv.FormatUint(rand.Uint64()|1<<63, 36)}
	if options.shared() {
		r.name = strconv.FormatUint(r.newRand(-1).Uint64()|1<<63, 36)
	}
	r.bodies = newBodies(r.name, options.BodyLeast, options.BodyBytes, r.newRand(-2))
	r.left.Store(1 << 62)
	if options.Messages > 0 {
		r.left.Store(int64(options.Messages))
	}

	setup := sqs.NewConn(options.Endpoint, options.Timeout, options.Signer)
	defer func() { _ = setup.Close() }() // no request is in flight
	remove := options.Queue == "" && !options.Keep && !options.shared()
	name, err := r.prepareQueues(ctx, setup)
	if err != nil {
		if remove {
			err = errors.Join(err, r.removeQueues(nil))
		}
		return nil, err
	}
	out, err := r.measure(ctx, name)
	if remove {
		err = errors.Join(err, r.removeQueues(out))
	}
	return out, err
}

// newRand creates a random generator for one purpose. A producer passes its number. Negative
// values are for the generators that all processes have in common.
func (r *run) newRand(purpose int) *rand.Rand {
	seed := r.options.Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	return rand.New(rand.NewPCG(seed, uint64(purpose)))
}

// removeQueues deletes the run's queues, and notes a failure in the report.
func (r *run) removeQueues(out *report.Run) (err error) {
	conn := sqs.NewConn(r.options.Endpoint, min(r.options.Timeout, removeTimeout), r.options.Signer)
	defer func() { _ = conn.Close() }() // no request is in flight
	queues := slices.Concat(r.queues, r.deadLetterQueues)
	for i, queue := range queues {
		if err = conn.DeleteQueue(queue); err == nil {
			continue
		}
		err = fmt.Errorf("queue %s is left behind: %w", queue.URL, err)
		if i < len(queues)-1 {
			err = fmt.Errorf("%w; so may be %d more", err, len(queues)-1-i)
		}
		if out != nil {
			out.Notes = append(out.Notes, err.Error())
		}
		return err
	}
	return nil
}

// prepareQueues creates the queues and returns the name of the first.
func (r *run) prepareQueues(ctx context.Context, conn *sqs.Conn) (first string, err error) {
	for i := range r.options.Queues {
		name := r.options.Queue
		if name == "" {
			name = "sqsload-" + r.name
		}
		if i > 0 {
			name += "-" + strconv.Itoa(i+1)
		}
		if name, err = r.prepareQueue(conn, name); err != nil {
			return "", err
		}
		if i == 0 {
			first = name
		}
		if ctx.Err() != nil {
			return "", fmt.Errorf("creating queues: %w", ctx.Err())
		}
	}
	return first, nil
}

func (r *run) prepareQueue(conn *sqs.Conn, name string) (string, error) {
	o := &r.options
	if o.FIFO && !strings.HasSuffix(name, ".fifo") {
		name += ".fifo"
	}
	attributes := map[string]string{"VisibilityTimeout": strconv.Itoa(int(o.Visibility / time.Second))}
	if o.FIFO {
		attributes["FifoQueue"] = "true"
	}
	if o.Partitions > 0 {
		attributes["YdbMinActivePartitions"] = strconv.Itoa(o.Partitions)
		attributes["YdbMaxActivePartitions"] = strconv.Itoa(o.MaxPartitions)
	}
	if o.Shards > 0 {
		attributes["YdbShards"] = strconv.Itoa(o.Shards)
		if o.FIFO {
			attributes["DeduplicationScope"] = "messageGroup"
		}
	}
	if o.MaxReceives > 0 {
		policy, err := r.prepareDeadLetterQueue(conn, name, attributes)
		if err != nil {
			return "", err
		}
		attributes["RedrivePolicy"] = policy
	}
	queue, err := conn.CreateQueue(name, attributes)
	if err == nil {
		r.queues = append(r.queues, queue)
	}
	return name, err
}

// measure runs all phases.
func (r *run) measure(ctx context.Context, queue string) (*report.Run, error) {
	opts := &r.options
	begin := time.Now()
	r.ledger = ledger.New(begin, opts.Visibility, opts.producers(), opts.groups())
	if opts.shared() {
		r.ledger.Keep()
	}
	if opts.MaxReceives > 0 {
		r.ledger.RequireFinish()
	}
	r.series = series.New(series.Options{Start: begin, Calls: report.CallNames()})
	for i := range opts.Connections {
		r.workers = append(r.workers, newWorker(r, i))
	}
	defer context.AfterFunc(ctx, func() {
		for _, w := range r.workers {
			w.conn.Interrupt()
		}
	})()
	defer func() {
		for _, w := range r.workers {
			_ = w.conn.Close() // no request is in flight
		}
	}()

	var source series.Source
	if opts.Source != nil {
		source = opts.Source(queue)
	}
	sampling, err := r.startSampling(ctx, source)
	if err != nil {
		return nil, err
	}
	defer sampling.stop()

	if opts.Scenario == Mixed {
		if r.topics, err = r.openTopics(ctx, queue, begin); err != nil {
			return nil, err
		}
		defer r.topics.close()
	}
	if opts.fills() {
		r.series.Phase("fill", begin)
		limit := time.Now().Add(fillTimeout)
		r.phase(ctx, period{}, pacer{}, limit, func(w *worker) func(time.Time) bool {
			return func(due time.Time) bool { return w.send(due, batchSize) > 0 }
		})
	}
	if opts.Scenario == Backlog {
		r.left.Store(1 << 62) // sends go on
	}
	out := r.describe(queue)
	stopCollecting := r.collectDeadLetters(ctx)
	problem := r.load(ctx, queue, out)
	out.Cut = r.finish(ctx)
	stopCollecting()
	r.topics.close()
	sampling.stop()
	whole := out.Cut == ""
	out.Series = r.series.Series()
	out.Ledger = r.ledger.Result(whole && !opts.shared())
	r.topics.report(out, whole)
	if opts.shared() {
		out.Traces = r.ledger.Traces()
	}
	out.Machine.LoadAfter = process.LoadAverage()
	if out.Cut != "" {
		return out, errors.Join(fmt.Errorf("%w: %s", ErrCut, out.Cut), problem)
	}
	return out, problem
}

// load runs the warm-up and the measurement.
func (r *run) load(ctx context.Context, queue string, out *report.Run) error {
	o := &r.options
	start := time.Now()
	w := period{from: start.Add(o.Warmup), to: start.Add(o.Warmup + o.Duration)}
	used := r.startUsage(w)
	if o.Warmup > 0 {
		r.series.Phase("warm-up", start)
	}
	r.series.Phase("measured", w.from)
	if r.collector != nil {
		r.collector.meter.begin(w)
	}
	loading, enough := context.WithCancel(ctx)
	defer enough()
	r.loading = loading
	r.enough.Store(&enough)
	beside := r.beside(loading)
	err := r.topics.write(loading, queue, w, start, w.to)
	if err != nil {
		enough()
	}
	r.phase(loading, w, pacer{next: start}, w.to, func(w *worker) func(time.Time) bool { return w.step })
	r.topics.wait()
	r.enough.Store(nil)
	enough()
	used.stop()
	early := time.Now().Before(w.to)
	err = errors.Join(err, beside())

	meters := r.topics.all()
	for _, worker := range r.workers {
		meters = append(meters, worker.meter)
	}
	if r.collector != nil {
		meters = append(meters, r.collector.meter)
	}
	out.Measurement = summarize(meters, w, early)
	used.report(out)
	return err
}

// beside starts Options.Beside. Call end after the load's context has ended, to wait for it.
func (r *run) beside(ctx context.Context) (end func() error) {
	if r.options.Beside == nil {
		return func() error { return nil }
	}
	done := make(chan error, 1)
	go func() {
		done <- r.options.Beside(ctx, func(label string) { r.series.Note(label, time.Now()) })
	}()
	return func() error { return <-done }
}

// wait returns the long-poll time for the current phase. Settling several queues uses short polls,
// because the remaining messages may be in any of them.
func (r *run) wait() time.Duration {
	if r.settling.Load() && len(r.queues) > 1 {
		return 0
	}
	return r.options.Wait
}

// sent records an acknowledged send in every ledger.
func (r *run) sent(id ledger.ID) {
	r.ledger.Sent(id)
	for _, c := range r.topics.consumers() {
		c.ledger.Sent(id)
	}
}

// unsent records a failed send in every ledger: as rejected if certain, and otherwise as unconfirmed.
func (r *run) unsent(id ledger.ID, certain bool) {
	note := (*ledger.Ledger).Unsure
	if certain {
		note = (*ledger.Ledger).Refused
	}
	note(r.ledger, id)
	for _, c := range r.topics.consumers() {
		note(c.ledger, id)
	}
}

func (r *run) describe(queue string) *report.Run {
	o := &r.options
	out := &report.Run{
		Kind:        report.Kind,
		Version:     report.Version,
		Scenario:    string(o.Scenario),
		Endpoint:    o.endpoints(),
		Queue:       queue,
		FIFO:        o.FIFO,
		Groups:      o.Groups,
		Skew:        o.Skew,
		Fail:        o.Fail,
		MaxReceives: o.MaxReceives,
		Partitions:  o.Partitions,
		Shards:      o.Shards,
		Most:        o.MaxPartitions,
		Connections: o.Connections,
		BodyBytes:   o.BodyBytes,
		Rate:        o.Rate,
		Work:        o.Work.Seconds(),
		Wait:        max(o.Wait.Seconds(), 0),
		Seed:        o.Seed,
		Started:     time.Now(),
		Checked:     o.receives(),
		Machine:     report.Machine{Cores: runtime.NumCPU(), Go: runtime.Version(), OS: process.OS(), LoadBefore: process.LoadAverage()},
	}
	if o.BodyLeast < o.BodyBytes {
		out.BodyLeast = o.BodyLeast
	}
	if o.Queues > 1 {
		out.Queues = o.Queues
	}
	if o.shared() {
		out.Instance, out.Instances = o.Instance, o.Instances
	}
	return out
}

// phase lets every worker repeat its step until the end, and waits for all.
func (r *run) phase(ctx context.Context, measured period, pace pacer, end time.Time, step func(*worker) func(time.Time) bool) {
	var all sync.WaitGroup
	for i, w := range r.workers {
		w.backoff = 0
		w.meter.begin(measured)
		p := pacer{}
		if !pace.next.IsZero() {
			p = newPacer(pace.next, r.options.Rate, i, len(r.workers)+r.options.TopicWriters)
		}
		all.Go(func() { w.work(ctx, p, end, step(w)) })
	}
	all.Wait()
}

// reserve takes up to n of the messages that may still be sent.
func (r *run) reserve(n int) int {
	left := r.left.Add(-int64(n))
	if left >= 0 {
		return n
	}
	return max(n+int(left), 0)
}

// definite reports whether an error proves that a send did not happen. A server error (5xx) or a
// broken connection does not. RequestThrottled always does.
func definite(err error) bool {
	var f *sqs.Failure
	if !errors.As(err, &f) {
		return false
	}
	clientError := f.Status >= 400 && f.Status < 500
	return clientError || f.Code == throttled
}

// throttled is the error code of a send that was rejected because of load. Nothing of it may be stored.
const throttled = "RequestThrottled"
