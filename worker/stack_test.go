package worker_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"go.uber.org/goleak"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
	"sqsgate/worker"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// stack is a gateway over an in-memory topic server, served by a real HTTP server on pipes. It runs in
// a synctest bubble, where time passes when all goroutines are blocked.
type stack struct {
	t      testing.TB
	listen *pipes
	pool   *partition.Pool
	client *sqs.Client
}

// bubble runs test in virtual time with a stack.
func bubble(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newStack(t)) })
}

func newStack(t testing.TB) *stack {
	t.Helper()
	testsize.LimitVirtualTime(t)

	s, closeAll, err := open(slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})))
	testcheck.Must(t, err)
	s.t = t
	t.Cleanup(func() {
		if err := closeAll(); err != nil {
			t.Error(err)
		}
	})
	s.client, _ = s.connect()
	return s
}

// seldom is the server's housekeeping interval. The default of seconds would mean thousands of
// runs in hours of virtual time.
const seldom = time.Hour

// open starts the stack and returns a function that stops it.
func open(log *slog.Logger) (*stack, func() error, error) {
	server, err := testserver.Open(topicd.Options{RetentionEvery: seldom})
	if err != nil {
		return nil, nil, err
	}
	o := gateway.Options{Logger: log}
	if err := o.Connect(gateway.BackendOptions{Conn: server.Conn, Catalog: catalog.Options{RefreshInterval: seldom}}); err != nil {
		return nil, nil, err
	}
	front, err := gateway.New(o)
	if err != nil {
		return nil, nil, err
	}

	var connections sync.WaitGroup
	web := &http.Server{Handler: front.Handler(), ReadHeaderTimeout: time.Minute}
	web.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
		if state == http.StateClosed {
			connections.Done()
		}
	}

	s := &stack{listen: newPipes(), pool: o.Pool}
	running, stop := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- o.Catalog.Run(running) }()
	go func() {
		err := web.Serve(s.listen)
		if errors.Is(err, http.ErrServerClosed) {
			err = nil
		}
		ended <- err
	}()
	return s, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		err := errors.Join(web.Close(), o.Pool.Close(ctx), o.Consumer.Close(ctx))
		connections.Wait() // A request outlives its client, for at most the gateway's request timeout.
		stop()
		return errors.Join(err, <-ended, <-ended, server.Close())
	}, nil
}

// write puts a record into the topic of a standard queue, as a Topic API writer
// does.
func (s *stack) write(ctx context.Context, queue string, r codec.Record) error {
	return s.pool.Write(ctx, partition.Topic{Path: "/local/" + queue}, []partition.Message{{Record: r}})[0].Err
}

// connect returns a new client, and a function that breaks its connections and prevents new ones.
func (s *stack) connect() (*sqs.Client, func()) {
	s.t.Helper()
	client, idle, cut := s.dial()
	s.t.Cleanup(idle)
	return client, cut
}

// dial returns a new client and two functions. idle closes its idle connections, and cut breaks its connections and
// prevents new ones.
func (s *stack) dial() (client *sqs.Client, idle, cut func()) {
	var dead atomic.Bool
	var mu sync.Mutex
	var open []net.Conn
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		if dead.Load() {
			return nil, errors.New("cut off")
		}
		c, err := s.listen.dial(ctx)
		mu.Lock()
		defer mu.Unlock()
		open = append(open, c)
		return c, err
	}}
	client = sqs.New(sqs.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("http://gateway"),
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
		HTTPClient:  &http.Client{Transport: transport},
	})
	return client, transport.CloseIdleConnections, func() {
		dead.Store(true)
		mu.Lock()
		defer mu.Unlock()
		for _, c := range open {
			if c != nil {
				_ = c.Close() // breaks the connection on purpose
			}
		}
	}
}

// create creates a queue and returns its URL.
func (s *stack) create(name string, attributes map[string]string) string {
	s.t.Helper()
	if strings.HasSuffix(name, ".fifo") {
		all := map[string]string{"FifoQueue": "true"}
		for k, v := range attributes {
			all[k] = v
		}
		attributes = all
	}
	out, err := s.client.CreateQueue(s.t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	testcheck.Must(s.t, err)
	return *out.QueueUrl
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

// pipes is a listener in memory.
type pipes struct {
	accept chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipes() *pipes { return &pipes{accept: make(chan net.Conn), closed: make(chan struct{})} }

func (p *pipes) dial(ctx context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case p.accept <- far:
		return near, nil
	case <-p.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.accept:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "pipe"} }
