package libraries

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"go.uber.org/goleak"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/publisher"
	"sqsgate/worker"
)

// silent keeps the warnings about the injected faults out of the output.
var silent = slog.New(slog.DiscardHandler)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	maxAttempts = 3
	// longJob needs several renewals of the default visibility timeout.
	longJob = 70 * time.Second
)

// queue is a kind of queue.
type queue struct {
	name       string
	attributes map[string]string
}

var (
	standard        = queue{name: "standard"}
	fifo            = queue{name: "plain.fifo"}
	shardedStandard = queue{"sharded", map[string]string{"YdbShards": "2"}}
	shardedFIFO     = queue{"sharded.fifo", map[string]string{"YdbShards": "2", "DeduplicationScope": "messageGroup"}}

	queues = []queue{standard, fifo, shardedStandard, shardedFIFO}
)

// scenario describes a job, in which one publisher sends to three workers.
type scenario struct {
	queue            queue
	gateway          testgateway.Options
	messages, groups int
	plan             func(a action, n int) fault // see client.plan
	requiredHits     []string

	interval time.Duration // between two messages of the publisher
	work     time.Duration // of the handler
	long     []int         // the messages whose handler takes longJob
	poison   []int         // the messages whose handler always fails

	noRedrive bool // lets the workers prefetch
	prefetch  int
	configure func(j *job, o *worker.Options) // may be nil
	outages   bool                            // Faults may use up attempts, and repeat handled messages.
}

// job is a running scenario.
type job struct {
	scenario
	t           *testing.T
	server      *testgateway.Gateway
	client      *client
	url         string
	deadLetters string // a URL
	stopWorker  [3]func()
	published   chan error
}

// run starts the job, calls disturb unless it is nil, and checks the record when the job has ended.
func (s scenario) run(t *testing.T, disturb func(j *job)) {
	t.Helper()
	events := testfault.RecordEvents(t)
	synctest.Test(t, func(t *testing.T) {
		j := s.newJob(t, events)
		for i := range j.stopWorker {
			j.startWorker(i)
		}
		j.published = make(chan error, 1)
		go func() { j.published <- j.publish() }()

		if disturb != nil {
			disturb(j)
		}

		testcheck.Must(t, <-j.published)
		j.awaitEmptyQueue()
		j.readDeadLetters()
		if violations := j.client.record.verdict(); len(violations) > 0 {
			t.Errorf("got %d violations, want none:\n%s", len(violations), strings.Join(violations[:min(10, len(violations))], "\n"))
		}
		j.client.hits.Require(t, s.requiredHits...)
	})
}

func (s scenario) newJob(t *testing.T, events *testfault.Events) *job {
	server := testgateway.Start(t, s.gateway)
	url, err := server.CreateQueue(t.Context(), s.queue.name, s.queue.attributes)
	testcheck.Must(t, err)
	deadLetters, err := server.CreateQueue(t.Context(), "dead-"+s.queue.name, nil)
	testcheck.Must(t, err)

	c := &client{
		Client: server.Client,
		record: newRecord(strings.HasSuffix(url, ".fifo"), s.messages, s.groups, events),
		hits:   new(testfault.Hits),
		plan:   s.plan,
		calls:  make(map[action]int),
	}
	c.record.outages = s.outages
	return &job{scenario: s, t: t, server: server, client: c, url: url, deadLetters: deadLetters}
}

func (j *job) publish() error {
	ctx := j.t.Context()
	p, err := publisher.Open(ctx, publisher.Options{Client: j.client, QueueName: j.queue.name, Logger: silent})
	if err != nil {
		return err
	}

	n, err := p.PublishAll(ctx, func(yield func(publisher.Message) bool) {
		for i := range j.messages {
			testcheck.Sleep(j.interval)
			if !yield(publisher.Message{Body: strconv.Itoa(i), GroupID: fmt.Sprint("group-", i%j.groups)}) {
				return
			}
		}
	})
	if err == nil && n != j.messages {
		return fmt.Errorf("PublishAll returned %d, want %d", n, j.messages)
	}
	return err
}

func (j *job) startWorker(i int) {
	opts := worker.Options{Client: j.client, QueueName: j.queue.name, Handler: j.handle, Prefetch: j.prefetch, Logger: silent}
	if !j.noRedrive {
		opts.MaxAttempts = maxAttempts
		opts.DeadLetterQueue = path.Base(j.deadLetters)
	}
	if j.configure != nil {
		j.configure(j, &opts)
	}
	w, err := worker.New(opts)
	testcheck.Must(j.t, err)

	ctx, cancel := context.WithCancel(j.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := w.Run(ctx); err != nil {
			j.t.Errorf("Run returned %v, want nil", err)
		}
	})

	j.stopWorker[i] = func() {
		cancel()
		running.Wait()
	}
	j.t.Cleanup(j.stopWorker[i])
}

func (j *job) handle(ctx context.Context, m worker.Message) worker.Outcome {
	index := indexOf(m.Body)
	fails := slices.Contains(j.poison, index)
	j.client.record.noteHandled(index, fails)

	work := j.work
	if slices.Contains(j.long, index) {
		work = longJob
	}
	select {
	case <-time.After(work):
	case <-ctx.Done():
		j.t.Errorf("the handler of message %d was cancelled: %v", index, context.Cause(ctx))
	}

	if fails {
		return worker.Retry()
	}
	return worker.Ack()
}

// restartWorkers replaces the workers one at a time.
func (j *job) restartWorkers() {
	for i := range j.stopWorker {
		j.client.record.events.Notef("restarting worker %d", i)
		j.stopWorker[i]()
		j.startWorker(i)
		testcheck.Sleep(100 * time.Millisecond)
	}
}

// killServer causes an outage that is shorter than the visibility timeout, so it excuses no redelivery.
func (j *job) killServer() {
	j.client.record.events.Notef("killing the server")
	testcheck.Must(j.t, j.server.Kill())
	testcheck.Sleep(3 * time.Second)
	testcheck.Must(j.t, j.server.Restart())
}

// awaitHandled waits until the handlers have seen count messages.
func (j *job) awaitHandled(count int) {
	j.t.Helper()
	testcheck.Eventually(j.t, 10*time.Minute, "the handlers' progress", func() bool { return j.client.record.handled() >= count })
}

// awaitEmptyQueue also waits for the redelivery of anything that the gateway's counts have missed.
func (j *job) awaitEmptyQueue() {
	for range 200 {
		testcheck.Sleep(10 * time.Second)
		out, err := j.server.Client.GetQueueAttributes(j.t.Context(), &sqs.GetQueueAttributesInput{
			QueueUrl: &j.url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
		})
		testcheck.Must(j.t, err)

		if out.Attributes["ApproximateNumberOfMessages"] == "0" && out.Attributes["ApproximateNumberOfMessagesNotVisible"] == "0" {
			testcheck.Sleep(35 * time.Second)
			return
		}
	}
	j.t.Error("the queue still has messages, want none")
}

func (j *job) readDeadLetters() {
	ctx := j.t.Context()
	for range j.messages {
		out, err := j.server.Client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &j.deadLetters, WaitTimeSeconds: 1})
		testcheck.Must(j.t, err)
		if len(out.Messages) == 0 {
			return
		}

		j.client.record.noteDeadLetter(indexOf(*out.Messages[0].Body))
		_, err = j.server.Client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &j.deadLetters, ReceiptHandle: out.Messages[0].ReceiptHandle})
		testcheck.Must(j.t, err)
	}
}
