package libraries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testfault"
)

type action string

const (
	send    action = "send"
	receive action = "receive"
	remove  action = "delete"
	change  action = "visibility change"
)

type fault string

const (
	none           fault = ""
	throttled      fault = "throttled"
	lostResponse   fault = "lost response"   // the gateway serves the call, and the connection breaks
	silentRequest  fault = "silent request"  // the call never reaches the gateway
	silentResponse fault = "silent response" // the gateway serves the call, but no response arrives
	failedEntries  fault = "failed entries"  // the second half of a batch is reported in Failed
)

var (
	actions = []action{send, receive, remove, change}
	faults  = []fault{throttled, lostResponse, silentRequest, silentResponse, failedEntries}
)

func (f fault) appliesTo(a action) bool { return f != failedEntries || a != receive }

func (f fault) on(a action) string { return fmt.Sprintf("%s: %s", a, f) }

const (
	oneWay = 5 * time.Millisecond

	gatewayThrottled = "a send that the gateway throttled"
)

// client injects faults between the libraries and the SDK, and records what the gateway has done.
type client struct {
	*sqs.Client
	record *record
	hits   *testfault.Hits
	// plan chooses the fault for the nth call of an action, from 1. It may be nil, and runs under mu.
	plan func(a action, n int) fault

	mu    sync.Mutex
	calls map[action]int
}

func (c *client) nextFault(a action) fault {
	if c.plan == nil {
		return none
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls[a]++
	f := c.plan(a, c.calls[a])
	if f != none {
		c.hits.Add(f.on(a), 1)
		c.record.events.Notef("injected %s", f.on(a))
	}
	return f
}

// transmit makes a call over a network with the fault f.
func transmit[T any](ctx context.Context, f fault, call func() (*T, error)) (*T, error) {
	if err := travel(ctx, f == silentRequest); err != nil {
		return nil, err
	}
	if f == throttled {
		return nil, &types.RequestThrottled{}
	}

	out, callErr := call()
	if err := travel(ctx, f == silentResponse); err != nil {
		return nil, err
	}
	if f == lostResponse {
		return nil, io.ErrUnexpectedEOF
	}
	return out, callErr
}

func travel(ctx context.Context, dropped bool) error {
	arrived := time.After(oneWay)
	if dropped {
		arrived = nil
	}

	select {
	case <-arrived:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// divide returns the entries that reach the gateway, and the results of the others.
func divide[E any](f fault, entries []E, id func(E) *string) (passed []E, failed []types.BatchResultErrorEntry) {
	if f != failedEntries {
		return entries, nil
	}

	half := len(entries) / 2
	for _, e := range entries[half:] {
		failed = append(failed, types.BatchResultErrorEntry{Id: id(e), Code: aws.String("InternalError")})
	}
	return entries[:half], failed
}

func (c *client) SendMessageBatch(ctx context.Context, in *sqs.SendMessageBatchInput, opts ...func(*sqs.Options)) (*sqs.SendMessageBatchOutput, error) {
	f := c.nextFault(send)
	passed, failed := divide(f, in.Entries, func(e types.SendMessageBatchRequestEntry) *string { return e.Id })
	if len(passed) == 0 {
		return &sqs.SendMessageBatchOutput{Failed: failed}, nil
	}

	mayBeStored := false
	out, err := transmit(ctx, f, func() (*sqs.SendMessageBatchOutput, error) {
		out, err := c.Client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: in.QueueUrl, Entries: passed}, opts...)
		mayBeStored = !errors.As(err, new(*types.RequestThrottled))
		if !mayBeStored {
			c.hits.Add(gatewayThrottled, 1)
		}
		return out, err
	})
	if err != nil {
		if mayBeStored {
			c.record.noteUncertainSend(passed)
		}
		return nil, err
	}

	out.Failed = append(out.Failed, failed...)
	return out, nil
}

func (c *client) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, opts ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	return transmit(ctx, c.nextFault(receive), func() (*sqs.ReceiveMessageOutput, error) {
		out, err := c.Client.ReceiveMessage(ctx, in, opts...)
		if err == nil {
			c.record.noteReceived(out.Messages)
		}
		return out, err
	})
}

func (c *client) DeleteMessageBatch(ctx context.Context, in *sqs.DeleteMessageBatchInput, opts ...func(*sqs.Options)) (*sqs.DeleteMessageBatchOutput, error) {
	f := c.nextFault(remove)
	passed, failed := divide(f, in.Entries, func(e types.DeleteMessageBatchRequestEntry) *string { return e.Id })
	if len(passed) == 0 {
		return &sqs.DeleteMessageBatchOutput{Failed: failed}, nil
	}

	return transmit(ctx, f, func() (*sqs.DeleteMessageBatchOutput, error) {
		out, err := c.Client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: in.QueueUrl, Entries: passed}, opts...)
		if err == nil {
			out.Failed = append(out.Failed, failed...)
		}
		return out, err
	})
}

func (c *client) ChangeMessageVisibilityBatch(ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, opts ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	f := c.nextFault(change)
	passed, failed := divide(f, in.Entries, func(e types.ChangeMessageVisibilityBatchRequestEntry) *string { return e.Id })
	if len(passed) == 0 {
		return &sqs.ChangeMessageVisibilityBatchOutput{Failed: failed}, nil
	}

	return transmit(ctx, f, func() (*sqs.ChangeMessageVisibilityBatchOutput, error) {
		out, err := c.Client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: in.QueueUrl, Entries: passed}, opts...)
		if err == nil {
			out.Failed = append(out.Failed, failed...)
		}
		return out, err
	})
}
