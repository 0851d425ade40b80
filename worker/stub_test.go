package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testsize"
)

// stub is a client without a server, for responses that the gateway never gives and for tests that last hours.
// It is the queue with the URL stubURL, unless a test passes another.
type stub struct {
	t     *testing.T
	begin time.Time
	// responses has the responses to receives. Without one, a receive ends empty after its wait time.
	responses chan received
	// onAttributes and onChange may be nil. Their argument n counts their calls from 1.
	onAttributes func(ctx context.Context, n int) (map[string]string, error)
	onChange     func(n int, seconds int32) (errorCode string)
	deleteErr    error

	mu       sync.Mutex
	receives []*sqs.ReceiveMessageInput
	changes  []string // such as "30 at 15s"
	reads    int      // of attributes
	deletes  int
}

const (
	stubURL = "http://stub/q"
	// unknownPrefix makes a receipt handle invalid. The stub does not record changes with it.
	unknownPrefix = "unknown:"
)

type received struct {
	messages []types.Message
	err      error
}

// stubCase runs a subtest in virtual time with a stub. The stack has no gateway, and can only run Workers.
func stubCase(t *testing.T, name string, test func(t *testing.T, s *stack, c *stub)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			testsize.LimitVirtualTime(t)
			test(t, &stack{t: t}, &stub{t: t, begin: time.Now(), responses: make(chan received, 100)})
		})
	})
}

// deliver adds a response with messages of one group. Each has its body as its ID.
func (c *stub) deliver(receiveCount int, bodies ...string) {
	var messages []types.Message
	for _, body := range bodies {
		messages = append(messages, types.Message{
			MessageId: &body, Body: &body, ReceiptHandle: &body,
			Attributes: map[string]string{"ApproximateReceiveCount": strconv.Itoa(receiveCount), "MessageGroupId": "g"},
		})
	}
	c.responses <- received{messages: messages}
}

func fixedAttributes(values map[string]string) func(context.Context, int) (map[string]string, error) {
	return func(context.Context, int) (map[string]string, error) { return values, nil }
}

func (c *stub) count(calls *int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	*calls++
	return *calls
}

// calls returns the receives, and the numbers of attribute reads and deletes.
func (c *stub) calls() (receives []*sqs.ReceiveMessageInput, reads, deletes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.receives), c.reads, c.deletes
}

// expectChanges compares all visibility changes, in the form "30 at 15s, 0 at 20s".
func (c *stub) expectChanges(want string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := strings.Join(c.changes, ", "); got != want {
		c.t.Errorf("the visibility changes are %q, want %q", got, want)
	}
}

func (c *stub) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, _ ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	c.mu.Lock()
	c.receives = append(c.receives, in)
	c.mu.Unlock()

	select {
	case r := <-c.responses:
		return &sqs.ReceiveMessageOutput{Messages: r.messages}, r.err
	case <-time.After(time.Duration(in.WaitTimeSeconds) * time.Second):
		return &sqs.ReceiveMessageOutput{}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *stub) DeleteMessageBatch(context.Context, *sqs.DeleteMessageBatchInput, ...func(*sqs.Options)) (*sqs.DeleteMessageBatchOutput, error) {
	c.count(&c.deletes)
	return &sqs.DeleteMessageBatchOutput{}, c.deleteErr
}

func (c *stub) ChangeMessageVisibilityBatch(_ context.Context, in *sqs.ChangeMessageVisibilityBatchInput, _ ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	out := new(sqs.ChangeMessageVisibilityBatchOutput)
	for _, e := range in.Entries {
		if strings.HasPrefix(*e.ReceiptHandle, unknownPrefix) {
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: e.Id, Code: aws.String("ReceiptHandleIsInvalid")})
			continue
		}

		c.mu.Lock()
		c.changes = append(c.changes, fmt.Sprint(e.VisibilityTimeout, " at ", time.Since(c.begin)))
		n := len(c.changes)
		c.mu.Unlock()

		if c.onChange == nil {
			continue
		}
		if code := c.onChange(n, e.VisibilityTimeout); code != "" {
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: e.Id, Code: aws.String(code)})
		}
	}
	return out, nil
}

func (c *stub) GetQueueAttributes(ctx context.Context, _ *sqs.GetQueueAttributesInput, _ ...func(*sqs.Options)) (*sqs.GetQueueAttributesOutput, error) {
	n := c.count(&c.reads)
	if c.onAttributes == nil {
		return &sqs.GetQueueAttributesOutput{}, nil
	}

	values, err := c.onAttributes(ctx, n)
	return &sqs.GetQueueAttributesOutput{Attributes: values}, err
}

func (c *stub) SetQueueAttributes(context.Context, *sqs.SetQueueAttributesInput, ...func(*sqs.Options)) (*sqs.SetQueueAttributesOutput, error) {
	return &sqs.SetQueueAttributesOutput{}, nil
}
