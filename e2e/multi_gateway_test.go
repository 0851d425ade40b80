//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
)

// fleet is three gateways that share one topicd.
type fleet struct {
	t    *testing.T
	dsn  string
	log  tail
	with []string // further settings of the gateways

	mu    sync.Mutex
	procs map[string]*proc // by name; nil while it does not run
}

func newFleet(t *testing.T, with ...string) *fleet {
	t.Helper()
	f, _ := newEmptyFleet(t)
	f.with = with
	for _, name := range f.names() {
		f.start(name)
	}
	f.agree(3)
	return f
}

// newEmptyFleet starts only the topic server, and returns its address. topicFlags replace profileFlags.
func newEmptyFleet(t *testing.T, topicFlags ...string) (f *fleet, topicAddress string) {
	t.Helper()
	if topicFlags == nil {
		topicFlags = profileFlags()
	}
	f = &fleet{t: t, procs: map[string]*proc{}}
	args := []string{"topicd", "--data-dir", filepath.Join(t.TempDir(), "data"), "--topic-listen", "127.0.0.1:0"}
	server := launch(t, "topicd", &f.log, append(args, topicFlags...)...)
	t.Cleanup(func() {
		for _, name := range f.names() {
			if p := f.proc(name); p != nil {
				p.kill()
			}
		}
		server.kill()
		if t.Failed() {
			t.Logf("logs:\n%s", &f.log)
		}
	})
	f.dsn = "grpc://" + server.addr.Topic + "/local"
	return f, server.addr.Topic
}

func (f *fleet) names() []string { return []string{"a", "b", "c"} }

func (f *fleet) start(name string) {
	f.t.Helper()
	p := launch(f.t, name, &f.log, append([]string{
		"serve", "--ydb", f.dsn, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--peer-listen", "127.0.0.1:0", "--peer-name", name, "--peer-secret", "a secret of gateways",
	}, f.with...)...)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.procs[name] = p
}

func (f *fleet) proc(name string) *proc {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.procs[name]
}

// take removes the gateway from the running ones and returns its process.
func (f *fleet) take(name string) *proc {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := f.procs[name]
	f.procs[name] = nil
	return p
}

// api reads from the admin API of a gateway.
func (f *fleet) api(name, path string, into any) error {
	p := f.proc(name)
	if p == nil {
		return errors.New("it does not run")
	}
	resp, err := http.Get("http://" + p.addr.Admin + path)
	if err != nil {
		return err
	}
	raw, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	return json.Unmarshal(raw, into)
}

// agree waits until all running gateways see n members.
func (f *fleet) agree(n int) {
	f.t.Helper()
	testcheck.Eventually(f.t, 20*time.Second, "the gateways agree", func() bool {
		for _, name := range f.names() {
			var list struct {
				Gateways  []struct{ Name string }
				LastError string
			}
			if f.proc(name) != nil && (f.api(name, "/api/gateways", &list) != nil || len(list.Gateways) != n || list.LastError != "") {
				return false
			}
		}
		return true
	})
}

// home returns the names of the queue's owner and of the other gateways.
func (f *fleet) home(queue string) (home string, others []string) {
	f.t.Helper()
	var of struct{ Home string }
	if err := f.api("a", "/api/queues/"+queue, &of); err != nil {
		f.t.Fatal(err)
	}
	for _, name := range f.names() {
		if name != of.Home {
			others = append(others, name)
		}
	}
	if len(others) != 2 {
		f.t.Fatalf("the home of %s is %q", queue, of.Home)
	}
	return of.Home, others
}

// client returns a client without retries, for one gateway or through a transport.
func (f *fleet) client(endpoint string, transport *http.Transport) *sqs.Client {
	return sqs.New(sqs.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("http://" + endpoint),
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
		HTTPClient:  &http.Client{Transport: transport, Timeout: 30 * time.Second}, Retryer: aws.NopRetryer{},
	})
}

func (f *fleet) at(name string) *sqs.Client {
	return f.client(f.proc(name).addr.SQS, &http.Transport{})
}

// A killed or stalled gateway fails over: the first request of every kind at each other gateway succeeds
// promptly.
func TestGatewayIsLost(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	ctx := t.Context()
	for _, how := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		for _, fifo := range []bool{false, true} {
			name := "lost-" + strings.ToLower(fmt.Sprint(how))[:4]
			attributes := map[string]string{}
			if fifo {
				name += ".fifo"
				attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
			}
			created, err := f.at("a").CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
			if err != nil {
				t.Fatal(err)
			}
			send := func(c *sqs.Client, body string) error {
				in := &sqs.SendMessageInput{QueueUrl: created.QueueUrl, MessageBody: &body}
				if fifo {
					in.MessageGroupId = &body
				}
				_, err := c.SendMessage(ctx, in)
				return err
			}
			for i := range 2 {
				if err := send(f.at("b"), fmt.Sprint("before-", i)); err != nil {
					t.Fatal(err)
				}
			}
			got, err := f.at("c").ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: created.QueueUrl, MaxNumberOfMessages: 1, WaitTimeSeconds: 5})
			if err != nil || len(got.Messages) != 1 {
				t.Fatalf("%v, %v", got, err)
			}
			home, others := f.home(name)
			lost := f.proc(home)
			if err := lost.cmd.Process.Signal(how); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			var calls sync.WaitGroup
			for i, other := range others {
				c := f.at(other)
				for what, call := range map[string]func() error{
					"send": func() error { return send(c, fmt.Sprint("behind-", i)) },
					"receive": func() error {
						_, err := c.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: created.QueueUrl, VisibilityTimeout: 1})
						return err
					},
					"delete": func() error {
						_, err := c.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: created.QueueUrl, ReceiptHandle: got.Messages[0].ReceiptHandle})
						return err
					},
					"counts": func() error {
						_, err := c.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: created.QueueUrl, AttributeNames: []types.QueueAttributeName{"All"}})
						return err
					},
				} {
					calls.Go(func() {
						if err := call(); err != nil {
							t.Errorf("%v of the home, fifo %v: %s at another one: %v", how, fifo, what, err)
						}
					})
				}
			}
			calls.Wait()
			t.Logf("%v of the home, fifo %v: every call at the others was served within %v", how, fifo, time.Since(began))
			if how == syscall.SIGSTOP {
				if err := lost.cmd.Process.Signal(syscall.SIGCONT); err != nil {
					t.Fatal(err)
				}
			} else {
				lost.kill()
				f.start(home)
			}
			f.agree(3)
			left := map[string]bool{}
			deadline := time.Now().Add(20 * time.Second)
			for len(left) < 3 && time.Now().Before(deadline) {
				got, err := f.at(home).ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: created.QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 2})
				if err != nil {
					t.Fatalf("a receive at the gateway that came back: %v", err)
				}
				for _, m := range got.Messages {
					left[*m.Body] = true
				}
			}
			if len(left) != 3 {
				t.Errorf("%v, fifo %v: received %v behind it, want what was not deleted", how, fifo, left)
			}
		}
	}
}

// A rolling restart is invisible to clients behind a load balancer that checks /readyz, even if their long
// polls outlast the stop delay.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "--stop-delay", "1s")
	b := &balancer{f: f}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go b.watch(ctx)
	testcheck.Eventually(t, 10*time.Second, "the balancer has all gateways", func() bool { return len(b.ready()) == 3 })
	// A stopping gateway eventually closes idle connections, even if the client is about to use one.
	transport := &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second, DialContext: b.dial}
	defer transport.CloseIdleConnections()
	client := f.client("balancer", transport)
	const queues = 12
	var urls []*string
	for i := range queues {
		created, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(fmt.Sprint("rolled", i))})
		if err != nil {
			t.Fatal(err)
		}
		urls = append(urls, created.QueueUrl)
	}
	var sent, received atomic.Int64
	restarting := make(chan struct{})
	var clients sync.WaitGroup
	clients.Go(func() {
		const wait = 6 * time.Second
		quiet, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("quiet")})
		if err != nil {
			t.Error(err)
			return
		}
		for {
			began := time.Now()
			got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: quiet.QueueUrl, WaitTimeSeconds: int32(wait / time.Second)})
			if err != nil || len(got.Messages) > 0 || time.Since(began) < wait {
				t.Errorf("a poll of an empty queue ended after %v: %v, %v", time.Since(began), got, err)
				return
			}
			select {
			case <-restarting:
				return
			default:
			}
		}
	})
	for i := range queues {
		clients.Go(func() {
			for n := 0; ; n++ {
				body := fmt.Sprint(i, "-", n)
				if _, err := client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: urls[i], MessageBody: &body}); err != nil {
					t.Errorf("send: %v", err)
					return
				}
				sent.Add(1)
				got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: urls[i], WaitTimeSeconds: 10})
				if err != nil || len(got.Messages) != 1 || *got.Messages[0].Body != body {
					t.Errorf("receive of %s: %v, %v", body, got, err)
					return
				}
				received.Add(1)
				if _, err := client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: urls[i], ReceiptHandle: got.Messages[0].ReceiptHandle}); err != nil {
					t.Errorf("delete: %v", err)
					return
				}
				select {
				case <-restarting:
					return
				default:
				}
			}
		})
	}
	for _, name := range f.names() {
		p := f.proc(name)
		if err := p.stop(); err != nil {
			t.Error(err)
		}
		f.take(name)
		f.start(name)
		f.agree(3)
	}
	close(restarting)
	clients.Wait()
	t.Logf("%d sent, %d received over three restarts", sent.Load(), received.Load())
}

// A client's pool may have a connection that was opened for a request which then took another one.
// It is served for as long as it is open.
func TestUnusedConnectionAtAStop(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	p := f.proc("a")
	dial := func() (net.Conn, error) { return new(net.Dialer).DialContext(t.Context(), "tcp", p.addr.SQS) }
	var conns [2]net.Conn
	for i := range conns {
		c, err := dial()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		conns[i] = c
	}
	unused, busy := conns[0], conns[1]
	// The process keeps running while this request waits for its body.
	if _, err := io.WriteString(busy, "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- p.stop() }()
	testcheck.Eventually(t, 10*time.Second, "no further connection is taken", func() bool {
		c, err := dial()
		return err != nil || c.Close() != nil
	})
	client := f.client(p.addr.SQS, &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return unused, nil }})
	_, err := client.ListQueues(t.Context(), &sqs.ListQueuesInput{})
	if err := errors.Join(err, busy.Close(), <-stopped); err != nil {
		t.Error(err)
	}
}

// balancer connects clients to gateways that are ready.
type balancer struct {
	f    *fleet
	next atomic.Uint32

	mu   sync.Mutex
	list []string
}

func (b *balancer) ready() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list
}

func (b *balancer) watch(ctx context.Context) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		var list []string
		for _, name := range b.f.names() {
			p := b.f.proc(name)
			if p == nil {
				continue
			}
			resp, err := http.Get("http://" + p.addr.Admin + "/readyz")
			if err != nil {
				continue
			}
			_ = resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				list = append(list, p.addr.SQS)
			}
		}
		b.mu.Lock()
		b.list = list
		b.mu.Unlock()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (b *balancer) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	list := b.ready()
	if len(list) == 0 {
		return nil, errors.New("no gateway is ready")
	}
	return new(net.Dialer).DialContext(ctx, network, list[int(b.next.Add(1))%len(list)])
}
