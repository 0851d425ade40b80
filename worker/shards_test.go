package worker_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// attemptCounter is a client that counts the receives with an attempt ID.
type attemptCounter struct {
	worker.SQS
	// foreign makes the server reject the attribute YdbShards, as Amazon SQS does.
	foreign  bool
	attempts atomic.Int64
}

func (c *attemptCounter) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, o ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	if in.ReceiveRequestAttemptId != nil {
		c.attempts.Add(1)
	}
	return c.SQS.ReceiveMessage(ctx, in, o...)
}

func (c *attemptCounter) GetQueueAttributes(ctx context.Context, in *sqs.GetQueueAttributesInput, o ...func(*sqs.Options)) (*sqs.GetQueueAttributesOutput, error) {
	if c.foreign && slices.Contains(in.AttributeNames, "YdbShards") {
		in.AttributeNames = []types.QueueAttributeName{"Unknown"}
	}
	return c.SQS.GetQueueAttributes(ctx, in, o...)
}

func TestShardedQueueGetsNoAttemptID(t *testing.T) {
	for name, foreign := range map[string]bool{"sharded": false, "another server": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				url := s.create("q.fifo", map[string]string{"YdbShards": "2", "DeduplicationScope": "messageGroup"})
				s.sendGroup(url, "g", "1", "2")
				client := &attemptCounter{SQS: s.client, foreign: foreign}
				seen := newJournal()
				s.run(worker.Options{Client: client, QueueURL: url, Refresh: 10 * time.Second, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
					seen.add(m)
					return worker.Ack()
				}})
				testcheck.Sleep(30 * time.Second)
				if got := seen.bodies(); got != "1 2" {
					t.Errorf("handled %q", got)
				}
				if n := client.attempts.Load(); (n > 0) != foreign {
					t.Errorf("%d receives had an attempt ID", n)
				}
			})
		})
	}
}
