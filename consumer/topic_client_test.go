package consumer_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// always is a count of faulty descriptions that no test uses up.
const always = 1 << 20

func TestPurgeNeedsACompleteDescription(t *testing.T) {
	onEveryVersion(t, func(t *testing.T, s *stack) {
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("a")...)
		s.write(2, plain("b")...)
		q := s.standard()
		s.wantCounts(q, 2, 0, 0)
		release := s.control.IncompleteDescriptions(topic, 1, always)
		if err := q.PurgeTo(t.Context(), nil); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("a purge without a complete description returned %v, want ErrUnavailable", err)
		}
		release()
		s.control.IncompleteDescriptions(topic, 1, 3)
		testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
		s.wantNone(q, time.Second)
	})
}

// A missing end offset must not look like a topic that has lost the messages of its journal.
func TestOpeningWaitsForACompleteDescription(t *testing.T) {
	for name, fault := range map[string]func(*topicd.Control) (release func()){
		"splitting":     func(c *topicd.Control) func() { return c.IncompleteDescriptions(topic, 0, always) },
		"failed lookup": func(c *topicd.Control) func() { return c.FailLookups(topic, always) },
	} {
		t.Run(name, func(t *testing.T) {
			onEveryVersion(t, func(t *testing.T, s *stack) {
				s.write(0, plain("a")...)
				s.hide(s.standard(), s.want(s.standard(), "a")["a"], 0)
				s.restart()
				release := fault(s.control)
				wantUnavailable(t, s.standard(), "describing "+topic)
				release()
				began := time.Now()
				s.want(s.standard(), "a")
				if took := time.Since(began); took > 3*time.Second {
					t.Errorf("the queue was served %v after the description was complete", took)
				}
			})
		})
	}
}

// laggingNode repeats its first descriptions of the queue's topic while it is frozen, like a node whose scheme
// cache has not received a change yet.
type laggingNode struct {
	Ydb_Topic_V1.TopicServiceClient
	frozen   atomic.Bool
	topic    atomic.Pointer[Ydb_Topic.DescribeTopicResponse]
	consumer atomic.Pointer[Ydb_Topic.DescribeConsumerResponse]
}

func (n *laggingNode) DescribeTopic(ctx context.Context, req *Ydb_Topic.DescribeTopicRequest, _ ...grpc.CallOption) (*Ydb_Topic.DescribeTopicResponse, error) {
	resp, err := n.TopicServiceClient.DescribeTopic(ctx, req)
	if req.GetIncludeStats() {
		return resp, err // The readahead needs them, and the first description has none.
	}
	return lagging(n, req.GetPath(), &n.topic, resp), err
}

func (n *laggingNode) DescribeConsumer(ctx context.Context, req *Ydb_Topic.DescribeConsumerRequest, _ ...grpc.CallOption) (*Ydb_Topic.DescribeConsumerResponse, error) {
	resp, err := n.TopicServiceClient.DescribeConsumer(ctx, req)
	return lagging(n, req.GetPath(), &n.consumer, resp), err
}

// lagging keeps the first response for the queue's topic, and returns it while the node is frozen.
func lagging[T any](n *laggingNode, path string, first *atomic.Pointer[T], resp *T) *T {
	if path != topic {
		return resp
	}
	first.CompareAndSwap(nil, resp)
	if n.frozen.Load() {
		return first.Load()
	}
	return resp
}

// behindLaggingNode opens the queue through a laggingNode.
func (s *stack) behindLaggingNode() (*consumer.Queue, *laggingNode) {
	node := &laggingNode{TopicServiceClient: s.options.Topics}
	s.options.Topics = node
	s.restart()
	q := s.standard()
	s.wantNone(q, 0)
	return q, node
}

// The end of the parent's readahead is the only sign of this split, because an unused queue is not polled.
func TestSplitIsFoundOnceItIsDescribed(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		q, node := s.behindLaggingNode()
		testcheck.Elapse(time.Minute)
		node.frozen.Store(true)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.writeElsewhere(1, "child")
		testcheck.Elapse(3 * time.Second)
		node.frozen.Store(false)
		testcheck.Elapse(2 * time.Second)
		if got := bodies(s.receive(q, 0)); len(got) != 1 {
			t.Errorf("received %v, want the child's message", got)
		}
	})
}

func TestPurgeRejectsADescriptionFromBeforeAKnownSplit(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		q, node := s.behindLaggingNode()
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("child")...)
		testcheck.Elapse(time.Second)
		node.frozen.Store(true)
		if err := q.PurgeTo(t.Context(), nil); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("the purge returned %v, want ErrUnavailable", err)
		}
	})
}
