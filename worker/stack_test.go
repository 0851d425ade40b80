package worker_test

import (
	"context"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/worker"
	"sqsgate/worker/metrics"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// stack is a gateway in memory. It runs in a synctest bubble, where time passes when all goroutines are blocked.
type stack struct {
	t       testing.TB
	gateway *testgateway.Gateway
	client  *sqs.Client
}

// bubble runs test in virtual time with a stack.
func bubble(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newStack(t)) })
}

func newStack(t testing.TB) *stack {
	t.Helper()
	g := testgateway.Start(t, testgateway.Options{})
	return &stack{t: t, gateway: g, client: g.Client}
}

// create creates a queue and returns its URL.
func (s *stack) create(name string, attributes map[string]string) string {
	s.t.Helper()
	url, err := s.gateway.CreateQueue(s.t.Context(), name, attributes)
	testcheck.Must(s.t, err)
	return url
}

// redrive returns the attributes of a queue with the named dead-letter queue.
func redrive(deadLetters string, maxReceives int) map[string]string {
	return map[string]string{
		"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:` + deadLetters + `","maxReceiveCount":` + strconv.Itoa(maxReceives) + `}`,
	}
}

func (s *stack) send(url string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		_, err := s.client.SendMessage(s.t.Context(), &sqs.SendMessageInput{QueueUrl: &url, MessageBody: &body})
		testcheck.Must(s.t, err)
	}
}

// sendGroup sends to a FIFO queue.
func (s *stack) sendGroup(url, group string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		_, err := s.client.SendMessage(s.t.Context(), &sqs.SendMessageInput{
			QueueUrl: &url, MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: aws.String(group + "-" + body),
		})
		testcheck.Must(s.t, err)
	}
}

// counts returns the numbers of visible and in-flight messages.
func (s *stack) counts(url string) (visible, inFlight string) {
	s.t.Helper()
	out, err := s.client.GetQueueAttributes(s.t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: &url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	testcheck.Must(s.t, err)
	return out.Attributes["ApproximateNumberOfMessages"], out.Attributes["ApproximateNumberOfMessagesNotVisible"]
}

// expect compares the counts of a queue.
func (s *stack) expect(url, visible, inFlight string) {
	s.t.Helper()
	if v, f := s.counts(url); v != visible || f != inFlight {
		s.t.Errorf("%s has %s visible and %s in flight, want %s and %s", url, v, f, visible, inFlight)
	}
}

// drain receives and deletes until a long poll of 20 s returns nothing.
func (s *stack) drain(url string) (bodies []string) {
	s.t.Helper()
	for {
		out, err := s.client.ReceiveMessage(s.t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url, MaxNumberOfMessages: 10, WaitTimeSeconds: 20})
		testcheck.Must(s.t, err)
		if len(out.Messages) == 0 {
			return bodies
		}
		for _, m := range out.Messages {
			bodies = append(bodies, *m.Body)
			_, err := s.client.DeleteMessage(s.t.Context(), &sqs.DeleteMessageInput{QueueUrl: &url, ReceiptHandle: m.ReceiptHandle})
			testcheck.Must(s.t, err)
		}
	}
}

// running is a Worker whose Run is in progress.
type running struct {
	t      testing.TB
	worker *worker.Worker
	stop   context.CancelFunc
	result chan error
	log    *testcheck.Log

	registry *prometheus.Registry // empty if the options have their own
}

// run starts a Worker, by default with the stack's client. The Worker is stopped at the end of the
// test, where Run must return nil unless end was called.
func (s *stack) run(o worker.Options) *running {
	s.t.Helper()
	if o.Client == nil {
		o.Client = s.client
	}
	r := &running{t: s.t, result: make(chan error, 1), log: new(testcheck.Log)}
	o.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(r.log, s.t.Output()), nil))
	r.registry = prometheus.NewRegistry()
	if o.Metrics == nil {
		o.Metrics = metrics.In(r.registry)
	}

	var err error
	r.worker, err = worker.New(o)
	testcheck.Must(s.t, err)
	ctx, stop := context.WithCancel(context.WithoutCancel(s.t.Context()))
	r.stop = stop
	go func() { r.result <- r.worker.Run(ctx) }()
	s.t.Cleanup(func() {
		stop()
		testcheck.Must(s.t, r.worker.Close())
	})
	return r
}

// end stops the Worker and returns what Run has returned.
func (r *running) end() error {
	r.stop()
	return <-r.result
}

// expectMetric compares the sum of a metric, whose name lacks the common prefix.
func (r *running) expectMetric(name string, want int) {
	r.t.Helper()
	if got := int(testcheck.MetricSum(r.t, r.registry, "sqsgate_worker_"+name)); got != want {
		r.t.Errorf("sqsgate_worker_%s is %d, want %d", name, got, want)
	}
}

// outcomes returns how many messages have had the outcome with that name.
func (r *running) outcomes(name string) int {
	r.t.Helper()
	families, err := r.registry.Gather()
	testcheck.Must(r.t, err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if label := m.GetLabel()[0]; label.GetName() == "outcome" && label.GetValue() == name {
				return int(m.GetCounter().GetValue())
			}
		}
	}
	r.t.Fatalf("there is no outcome %s", name)
	return 0
}

func (r *running) expectOutcomes(name string, want int) {
	r.t.Helper()
	if got := r.outcomes(name); got != want {
		r.t.Errorf("%d messages have had the outcome %s, want %d", got, name, want)
	}
}

// journal records what handlers see, with the time since its creation.
type journal struct {
	mu    sync.Mutex
	start time.Time
	notes []note
}

type note struct {
	body  string
	count int
	at    time.Duration
}

func newJournal() *journal { return &journal{start: time.Now()} }

// add records m and returns how often its body was seen.
func (j *journal) add(m worker.Message) (seen int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.notes = append(j.notes, note{m.Body, m.ReceiveCount, time.Since(j.start)})
	for _, n := range j.notes {
		if n.body == m.Body {
			seen++
		}
	}
	return seen
}

func (j *journal) all() []note {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]note(nil), j.notes...)
}

func (j *journal) bodies() string {
	var list []string
	for _, n := range j.all() {
		list = append(list, n.body)
	}
	return strings.Join(list, " ")
}

// pass lets time pass, or returns early with the cause of ctx.
func pass(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
