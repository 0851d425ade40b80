package consumer

import (
	"context"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/internal/retry"
)

// describeTurn bounds how long a shared call waits for the previous one, which may hang.
const describeTurn = 500 * time.Millisecond

// sharedDescribes is a client through which the shards of a queue share their concurrent describe calls.
// Each call covers the whole topic, so its cost would otherwise grow with the square of the shards.
type sharedDescribes struct {
	Ydb_Topic_V1.TopicServiceClient
	topics    sharedCalls[*Ydb_Topic.DescribeTopicResponse]
	consumers sharedCalls[*Ydb_Topic.DescribeConsumerResponse]
}

// describeKey holds the fields that this package sets in a describe request.
type describeKey struct {
	path, consumer string
	stats          bool
}

// DescribeTopic returns a response that is shared, and must not be changed.
func (s *sharedDescribes) DescribeTopic(ctx context.Context, r *Ydb_Topic.DescribeTopicRequest, opts ...grpc.CallOption) (*Ydb_Topic.DescribeTopicResponse, error) {
	key := describeKey{path: r.GetPath(), stats: r.GetIncludeStats()}
	return s.topics.do(ctx, key, func() (*Ydb_Topic.DescribeTopicResponse, error) {
		return s.TopicServiceClient.DescribeTopic(ctx, r, opts...)
	})
}

// DescribeConsumer returns a response that is shared, and must not be changed.
func (s *sharedDescribes) DescribeConsumer(ctx context.Context, r *Ydb_Topic.DescribeConsumerRequest, opts ...grpc.CallOption) (*Ydb_Topic.DescribeConsumerResponse, error) {
	key := describeKey{path: r.GetPath(), consumer: r.GetConsumer(), stats: r.GetIncludeStats()}
	return s.consumers.do(ctx, key, func() (*Ydb_Topic.DescribeConsumerResponse, error) {
		return s.TopicServiceClient.DescribeConsumer(ctx, r, opts...)
	})
}

// sharedCalls lets the callers that arrive during a call share the next one. A caller never gets the result
// of a call that began before it arrived, because that result could miss the caller's own writes.
type sharedCalls[T any] struct {
	mu     sync.Mutex
	latest map[describeKey]*sharedCall[T]
}

type sharedCall[T any] struct {
	begun    bool // sharedCalls.mu guards it
	done     chan struct{}
	response T
	err      error
}

// do runs call, or returns the result of another caller's. If that one fails, do runs call itself, because
// the other caller's context may have ended.
func (s *sharedCalls[T]) do(ctx context.Context, key describeKey, call func() (T, error)) (T, error) {
	s.mu.Lock()
	latest := s.latest[key]
	if latest != nil && !latest.begun {
		s.mu.Unlock()
		select {
		case <-latest.done:
			if latest.err == nil {
				return latest.response, nil
			}
		case <-ctx.Done():
		case <-time.After(describeTurn + describeTimeout):
		}
		return call()
	}
	own := &sharedCall[T]{done: make(chan struct{})}
	if s.latest == nil {
		s.latest = make(map[describeKey]*sharedCall[T])
	}
	s.latest[key] = own
	s.mu.Unlock()

	if latest != nil {
		retry.Wait(ctx, describeTurn, latest.done)
	}
	s.mu.Lock()
	own.begun = true
	s.mu.Unlock()
	own.response, own.err = call()
	s.mu.Lock()
	if s.latest[key] == own {
		delete(s.latest, key)
	}
	s.mu.Unlock()
	close(own.done)
	return own.response, own.err
}
