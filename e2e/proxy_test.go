//go:build e2e

package e2e

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
)

// TestProxy runs the configurations in deploy/proxy. Every request is signed, and no client retries.
func TestProxy(t *testing.T) {
	t.Parallel()
	for name, arguments := range map[string]func(*proxiedFleet, *testing.T) []string{
		"nginx":   (*proxiedFleet).nginxArguments,
		"haproxy": (*proxiedFleet).haproxyArguments,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program := findProxy(t, name)
			f := newProxiedFleet(t)
			f.startProxy(t, program, arguments(f, t))

			client := f.front.sqs(f.front.httpClient(false), f.front.key)
			queue := f.createQueueWithForwardedHeaders(t)

			// JSON escapes each quotation mark, so the request has 2 MiB.
			wantDelivery(t, client, queue, strings.Repeat(`"`, 1<<20))

			f.abandonPoll(t, client, queue)
			wantDelivery(t, client, queue, "after an abandoned poll")

			f.restartUnderLoad(t, client, queue)
		})
	}
}

// createQueueWithForwardedHeaders checks that a client's own X-Forwarded headers affect neither the queue's URL
// nor the address that the gateway records.
func (f *proxiedFleet) createQueueWithForwardedHeaders(t *testing.T) *string {
	web := f.front.httpClient(true)
	options := f.front.sqs(web, f.front.key).Options()
	options.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
		r.Header.Set("X-Forwarded-Host", "other.example")
		r.Header.Set("X-Forwarded-Proto", "http")
		r.Header.Set("X-Forwarded-For", "192.0.2.1")
		return web.Do(r)
	})

	queue := f.front.createQueue(sqs.New(options))
	if record := f.front.awaitRecord("sqs", "CreateQueue", audit.Success); record.ForwardedFor != "127.0.0.1" {
		t.Errorf("the gateway saw the client at %q", record.ForwardedFor)
	}
	return queue
}

// wantDelivery sends a message to an empty queue, receives it and deletes it.
func wantDelivery(t *testing.T, client *sqs.Client, queue *string, body string) {
	t.Helper()
	_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: &body})
	testcheck.Must(t, err)

	out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 10})
	testcheck.Must(t, err)
	if len(out.Messages) != 1 || aws.ToString(out.Messages[0].Body) != body {
		t.Fatalf("received %.40q, want %.40q", bodies(out.Messages), body)
	}

	_, err = client.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: queue, ReceiptHandle: out.Messages[0].ReceiptHandle})
	testcheck.Must(t, err)
}

// abandonPoll disconnects during a long poll, which must then end at the gateway long before its wait time.
func (f *proxiedFleet) abandonPoll(t *testing.T, client *sqs.Client, queue *string) {
	testcheck.Eventually(t, 10*time.Second, "idle gateways", f.idle)

	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	ended := startLongestPoll(ctx, client, queue)
	testcheck.Eventually(t, 10*time.Second, "the start of the poll", func() bool { return !f.idle() })

	disconnect()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Fatalf("the poll ended with %v", err)
	}
	testcheck.Eventually(t, 10*time.Second, "the end of the abandoned poll", f.idle)
}

func startLongestPoll(ctx context.Context, client *sqs.Client, queue *string) <-chan error {
	ended := make(chan error, 1)
	go func() {
		_, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20}, dropLateResponses)
		ended <- err
	}()
	return ended
}

// dropLateResponses makes a client ignore a response that arrives after it has canceled its request. HAProxy responds to
// the end of the client's TLS stream with status 400, which net/http can still read before it closes the connection.
func dropLateResponses(o *sqs.Options) {
	web := o.HTTPClient
	o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
		response, err := web.Do(r)
		if err == nil && r.Context().Err() != nil {
			return nil, errors.Join(r.Context().Err(), response.Body.Close())
		}
		return response, err
	})
}

// idle reports whether no gateway has a request in flight.
func (f *proxiedFleet) idle() bool {
	for _, gateway := range f.gateways {
		if _, metrics := f.getAdmin(gateway, "/metrics"); !strings.Contains(metrics, "\nsqsgate_gateway_in_flight_requests 0\n") {
			return false
		}
	}
	return true
}

// restartUnderLoad restarts each gateway as soon as the other one is ready. No request may fail.
func (f *proxiedFleet) restartUnderLoad(t *testing.T, client *sqs.Client, queue *string) {
	stopLoad := f.front.load(queue, f.front.key)
	defer stopLoad()

	for i, gateway := range f.gateways {
		testcheck.Must(t, gateway.stopWithin(handOffTimeout))
		f.gateways[i] = f.startGateway(t, gateway.addr)
	}

	stopLoad()
	wantDelivery(t, client, queue, "after the restarts")
}
