package worker_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// action is a kind of SQS call.
type action int

const (
	receiveAction action = iota
	deleteAction
	visibilityAction
	getURLAction
	setAttributesAction
)

// fault is what happens to one call.
type fault int

const (
	noFault      fault = iota
	silence            // The call never reaches the server, and gets no response.
	lostResponse       // The server applies the call, but the client gets an error.
	throttling
)

// recorder is a client that counts its calls, delays their responses and injects scripted faults.
type recorder struct {
	*sqs.Client
	roundTrip time.Duration

	mu     sync.Mutex
	counts map[action]int
	script map[action][]fault
}

func (s *stack) recorder(roundTrip time.Duration) *recorder {
	return &recorder{Client: s.client, roundTrip: roundTrip, counts: map[action]int{}, script: map[action][]fault{}}
}

// inject gives each of the next calls of an action one of the faults.
func (r *recorder) inject(a action, faults ...fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.script[a] = append(r.script[a], faults...)
}

func (r *recorder) count(a action) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[a]
}

// noteCall counts a call, and returns its fault.
func (r *recorder) noteCall(a action) fault {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.counts[a]++
	script := r.script[a]
	if len(script) == 0 {
		return noFault
	}
	r.script[a] = script[1:]
	return script[0]
}

// forward makes a call through r.
func forward[In, Out any](ctx context.Context, r *recorder, a action, call func(context.Context, In, ...func(*sqs.Options)) (*Out, error), in In, options ...func(*sqs.Options)) (*Out, error) {
	switch r.noteCall(a) {
	case silence:
		<-ctx.Done()
		return nil, ctx.Err()
	case throttling:
		return nil, &types.RequestThrottled{}
	case lostResponse:
		_, err := call(ctx, in, options...)
		return nil, errors.Join(err, errors.New("the response is lost"))
	case noFault:
	}

	out, err := call(ctx, in, options...)
	return out, errors.Join(err, pass(ctx, r.roundTrip))
}

func (r *recorder) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, options ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	return forward(ctx, r, receiveAction, r.Client.ReceiveMessage, in, options...)
}

func (r *recorder) DeleteMessageBatch(ctx context.Context, in *sqs.DeleteMessageBatchInput, _ ...func(*sqs.Options)) (*sqs.DeleteMessageBatchOutput, error) {
	return forward(ctx, r, deleteAction, r.Client.DeleteMessageBatch, in)
}

func (r *recorder) ChangeMessageVisibilityBatch(ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, _ ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	return forward(ctx, r, visibilityAction, r.Client.ChangeMessageVisibilityBatch, in)
}

func (r *recorder) GetQueueUrl(ctx context.Context, in *sqs.GetQueueUrlInput, _ ...func(*sqs.Options)) (*sqs.GetQueueUrlOutput, error) {
	return forward(ctx, r, getURLAction, r.Client.GetQueueUrl, in)
}

func (r *recorder) SetQueueAttributes(ctx context.Context, in *sqs.SetQueueAttributesInput, _ ...func(*sqs.Options)) (*sqs.SetQueueAttributesOutput, error) {
	return forward(ctx, r, setAttributesAction, r.Client.SetQueueAttributes, in)
}

// jobs counts the calls of its handlers.
type jobs struct{ started, finished atomic.Int64 }

// taking returns a handler that acknowledges a message after d, or retries it if it is cancelled.
func (j *jobs) taking(d time.Duration) worker.Handler {
	return func(ctx context.Context, _ worker.Message) worker.Outcome {
		j.started.Add(1)
		if pass(ctx, d) != nil {
			return worker.Retry()
		}
		j.finished.Add(1)
		return worker.Ack()
	}
}

func (j *jobs) expect(t *testing.T, started, finished int) {
	t.Helper()
	if s, f := int(j.started.Load()), int(j.finished.Load()); s != started || f != finished {
		t.Errorf("%d jobs have started and %d have finished, want %d and %d", s, f, started, finished)
	}
}

// bubbleCase runs a subtest in virtual time with a stack.
func bubbleCase(t *testing.T, name string, test func(t *testing.T, s *stack)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { bubble(t, test) })
}

// createLimited creates a queue that allows maxReceives receives of a message, or any number if that is 0.
func (s *stack) createLimited(name string, maxReceives int) string {
	s.t.Helper()
	if maxReceives == 0 {
		return s.create(name, nil)
	}
	s.create("dead-"+name, nil)
	return s.create(name, redrive("dead-"+name, maxReceives))
}

// sendJobs sends n messages in batches. In a FIFO queue, each has its own group.
func (s *stack) sendJobs(url string, n int) {
	s.t.Helper()
	entries := make([]types.SendMessageBatchRequestEntry, n)
	for i := range entries {
		id := aws.String(strconv.Itoa(i))
		entries[i] = types.SendMessageBatchRequestEntry{Id: id, MessageBody: id}
		if strings.HasSuffix(url, ".fifo") {
			entries[i].MessageGroupId = id
			entries[i].MessageDeduplicationId = id
		}
	}

	for batch := range slices.Chunk(entries, 10) {
		out, err := s.client.SendMessageBatch(s.t.Context(), &sqs.SendMessageBatchInput{QueueUrl: &url, Entries: batch})
		testcheck.Must(s.t, err)
		if len(out.Failed) > 0 {
			s.t.Fatalf("%d messages were rejected", len(out.Failed))
		}
	}
}
