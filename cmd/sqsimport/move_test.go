package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/go-cmp/cmp"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// server is a gateway in memory behind HTTP.
type server struct {
	*endpoint
	t     *testing.T
	url   string
	front *gateway.Server
	// before is called before each action. If it returns false, the action is denied.
	before atomic.Pointer[func(action string) bool]
}

func newServer(t *testing.T, region string) *server {
	t.Helper()
	return newServerWith(t, gateway.Options{Region: region, Conn: testserver.Start(t, topicd.Options{}).Conn})
}

func newServerWith(t *testing.T, o gateway.Options) *server {
	t.Helper()
	front, err := gateway.New(o)
	testcheck.Must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- front.Catalog().Run(ctx) }()
	s := &server{t: t, front: front}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hook := s.before.Load(); hook != nil && !(*hook)(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")) {
			http.Error(w, `{"__type":"AccessDenied"}`, http.StatusForbidden)
			return
		}
		front.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		web.Close()
		err := front.Close(ctx)
		stop()
		testcheck.Must(t, errors.Join(err, <-done))
	})
	s.url, s.endpoint = web.URL, newEndpoint(aws.Config{Credentials: placeholderCredentials()}, web.URL)
	return s
}

// create creates a queue, which can be a standard queue with a receive-only name.
func (s *server) create(name string, attributes map[string]string) {
	s.t.Helper()
	in := &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes, Tags: map[string]string{"team": "shop"}}
	_, err := s.CreateQueue(s.t.Context(), in, asMigration)
	testcheck.Must(s.t, err)
}

func (s *server) send(in sqs.SendMessageInput) {
	s.t.Helper()
	_, err := s.SendMessage(s.t.Context(), &in)
	testcheck.Must(s.t, err)
}

// drain receives and deletes all visible messages of a queue.
func (s *server) drain(name string) (all []types.Message) {
	s.t.Helper()
	for range 100 {
		out, err := s.ReceiveMessage(s.t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl: &name, MaxNumberOfMessages: 10, MessageAttributeNames: []string{"All"},
			MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
		})
		testcheck.Must(s.t, err)
		for _, m := range out.Messages {
			_, err := s.DeleteMessage(s.t.Context(), &sqs.DeleteMessageInput{QueueUrl: &name, ReceiptHandle: m.ReceiptHandle})
			testcheck.Must(s.t, err)
		}
		all = append(all, out.Messages...)
		if len(out.Messages) == 0 {
			break
		}
	}
	return all
}

func isSend(action string) bool { return strings.HasPrefix(action, "SendMessage") }

func moveMessages(ctx context.Context, from, to *server) (stdout, stderr string, err error) {
	var out, errOut bytes.Buffer
	err = run(ctx, &migrate.Flags{Source: from.url, Messages: true, To: to.url}, &out, &errOut)
	return out.String(), errOut.String(), err
}

func TestQueuesAndMessagesMove(t *testing.T) {
	from, to := newServer(t, "eu-west-2"), newServer(t, "")
	from.create("dead", nil)
	from.create("work", map[string]string{"VisibilityTimeout": "7", "RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:eu-west-2:000000000000:dead","maxReceiveCount":1}`})
	from.send(sqs.SendMessageInput{QueueUrl: aws.String("dead"), MessageBody: aws.String("failed once")})
	const trace = "Root=1-5759e988-bd862e3fe1be46a994272793"
	from.send(sqs.SendMessageInput{
		QueueUrl: aws.String("work"), MessageBody: aws.String("job"),
		MessageAttributes:       map[string]types.MessageAttributeValue{"raw": {DataType: aws.String("Binary.png"), BinaryValue: []byte{0, 255}}},
		MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String(trace)}},
	})

	stdout, stderr, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	const want = `region: eu-west-2
account: "000000000000"
queues:
  - name: dead
    tags:
      team: shop
  - name: work
    attributes:
      RedrivePolicy: '{"deadLetterTargetArn":"arn:aws:sqs:eu-west-2:000000000000:dead","maxReceiveCount":1}'
      VisibilityTimeout: "7"
    tags:
      team: shop
`
	if diff := cmp.Diff(want, stdout); diff != "" || !strings.Contains(stderr, "dead: 1 of 1 messages moved") {
		t.Errorf("output (-want +got):\n%s\n%s", diff, stderr)
	}
	attributes, err := to.attributes(t.Context(), aws.String("work"))
	if err != nil || attributes["VisibilityTimeout"] != "7" || !strings.Contains(attributes["RedrivePolicy"], "arn:aws:sqs:us-east-1:000000000000:dead") {
		t.Errorf("attributes at the target: %v, %v", attributes, err)
	}
	tags, err := to.ListQueueTags(t.Context(), &sqs.ListQueueTagsInput{QueueUrl: aws.String("work")})
	if err != nil || !cmp.Equal(tags.Tags, map[string]string{"team": "shop"}) {
		t.Errorf("tags at the target: %v, %v", tags, err)
	}
	if work := to.drain("work"); len(work) != 1 || *work[0].Body != "job" || work[0].Attributes["AWSTraceHeader"] != trace ||
		!bytes.Equal(work[0].MessageAttributes["raw"].BinaryValue, []byte{0, 255}) {
		t.Errorf("the target's queue has %+v", work)
	}
	if dead := to.drain("dead"); len(dead) != 1 || *dead[0].Body != "failed once" {
		t.Errorf("the target's dead-letter queue has %+v", dead)
	}
}

func TestInterruptedMoveKeepsFIFOOrder(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q.fifo", map[string]string{"FifoQueue": "true"})
	want := map[string][]string{}
	for i := range 120 {
		group, body := fmt.Sprint("g", i%3), fmt.Sprint(i)
		from.send(sqs.SendMessageInput{QueueUrl: aws.String("q.fifo"), MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: &body})
		want[group] = append(want[group], body)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	to.before.Store(new(func(action string) bool {
		if isSend(action) {
			interrupt()
		}
		return true
	}))
	if _, _, err := moveMessages(ctx, from, to); !errors.Is(err, errInterrupted) {
		t.Fatalf("an interrupted move: %v", err)
	}
	from.urls["q.fifo"] = aws.String("q.fifo")
	if visible, hidden, _, err := from.counts(t.Context(), "q.fifo"); err != nil || visible == 0 || visible == 120 || hidden != 0 {
		t.Errorf("the source has %d visible and %d hidden messages, %v; want some visible and none hidden", visible, hidden, err)
	}
	_, _, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	got := map[string][]string{}
	for _, m := range to.drain("q.fifo") {
		got[m.Attributes["MessageGroupId"]] = append(got[m.Attributes["MessageGroupId"]], *m.Body)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("groups at the target (-want +got):\n%s", diff)
	}
}

func TestRejectedMessageStaysAtTheSource(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q", nil)
	to.create("q", map[string]string{"MaximumMessageSize": "1024"})
	from.send(sqs.SendMessageInput{QueueUrl: aws.String("q"), MessageBody: aws.String(strings.Repeat("x", 2000))})
	if _, _, err := moveMessages(t.Context(), from, to); err == nil || !strings.Contains(err.Error(), "was rejected") {
		t.Errorf("a message that is too large: %v", err)
	}
	if _, _, err := moveMessages(t.Context(), from, from); err == nil || !strings.Contains(err.Error(), "are the same queue") {
		t.Errorf("a move to itself: %v", err)
	}
	if left := from.drain("q"); len(left) != 1 {
		t.Errorf("the source has %d visible messages, want 1", len(left))
	}
}

func bodies(messages []types.Message) string {
	var all []string
	for _, m := range messages {
		all = append(all, (*m.Body)[:min(2, len(*m.Body))])
	}
	return strings.Join(all, " ")
}

func TestRejectedMessageBlocksOnlyItsGroup(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q.fifo", map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
	to.create("q.fifo", map[string]string{"FifoQueue": "true", "MaximumMessageSize": "1024"})
	for _, body := range []string{"a1", strings.Repeat("a2", 1000), "a3", "b1", "b2"} {
		from.send(sqs.SendMessageInput{QueueUrl: aws.String("q.fifo"), MessageBody: &body, MessageGroupId: aws.String(body[:1])})
	}
	var receives atomic.Int32
	otherKind := from.filtered(func(action, request string) (int, string) {
		if action == "ReceiveMessage" {
			receives.Add(1)
		}
		if strings.Contains(request, `"Ydb`) {
			return http.StatusOK, "{}"
		}
		return 0, ""
	})
	if _, _, err := moveMessages(t.Context(), otherKind, to); err == nil || !strings.Contains(err.Error(), "later messages of their groups") {
		t.Errorf("error: %v", err)
	}
	if n := receives.Load(); n >= maxWorkers {
		t.Errorf("%d receives; a FIFO queue of another server must have one worker", n)
	}
	if moved, left := bodies(to.drain("q.fifo")), bodies(from.drain("q.fifo")); moved != "a1 b1 b2" || left != "a2 a3" {
		t.Errorf("the target has %q, and the source %q", moved, left)
	}
}

func TestFIFOQueueWithMessagesInFlightIsNotMoved(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q.fifo", map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
	from.send(sqs.SendMessageInput{QueueUrl: aws.String("q.fifo"), MessageBody: aws.String("a1"), MessageGroupId: aws.String("a")})
	_, err := from.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: aws.String("q.fifo"), WaitTimeSeconds: 5})
	testcheck.Must(t, err)
	if _, _, err := moveMessages(t.Context(), from, to); err == nil || !strings.Contains(err.Error(), "could be overtaken: if an earlier run was killed, wait 2 minutes") {
		t.Errorf("error: %v", err)
	}
}

func TestFailedMovesCreateNoDeadLetters(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	policy := migrate.RedrivePolicy("arn:aws:sqs:us-east-1:000000000000:dead", 1)
	from.create("dead", nil)
	from.create("work", map[string]string{api.AttrRedrivePolicy: policy})
	for range 10 {
		from.send(sqs.SendMessageInput{QueueUrl: aws.String("work"), MessageBody: aws.String("job")})
	}
	for _, c := range []struct {
		at           *server
		denied, want string
	}{{from, "SetQueueAttributes", "nothing was moved"}, {to, "SendMessage", "stay at the source"}} {
		c.at.before.Store(new(func(action string) bool { return !strings.HasPrefix(action, c.denied) }))
		if _, _, err := moveMessages(t.Context(), from, to); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("without %s: %v", c.denied, err)
		}
		c.at.before.Store(nil)
	}
	stdout, _, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	if !strings.Contains(stdout, policy) || strings.Contains(stdout, savedCountTag) {
		t.Errorf("the configuration shows the raised count:\n%s", stdout)
	}
	if work, dead := len(to.drain("work")), len(to.drain("dead")); work != 10 || dead != 0 {
		t.Errorf("the target has %d messages and %d dead letters, want 10 and 0", work, dead)
	}
	for _, s := range []*server{from, to} {
		attributes, err := s.attributes(t.Context(), aws.String("work"))
		testcheck.Must(t, err)
		tags, err := s.ListQueueTags(t.Context(), &sqs.ListQueueTagsInput{QueueUrl: aws.String("work")})
		testcheck.Must(t, err)
		if attributes[api.AttrRedrivePolicy] != policy || len(tags.Tags) != 1 {
			t.Errorf("after the move: policy %s, tags %v", attributes[api.AttrRedrivePolicy], tags.Tags)
		}
	}
}

func TestTargetTrustsTheCABundle(t *testing.T) {
	web := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer web.Close()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	testcheck.Must(t, os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600))
	t.Setenv("AWS_CA_BUNDLE", bundle)
	target, err := connectTarget(t.Context(), &migrate.Flags{To: web.URL})
	testcheck.Must(t, err)
	_, err = target.ListQueues(t.Context(), &sqs.ListQueuesInput{})
	testcheck.Must(t, err)
}
