package ydb

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/retry"
)

const (
	// describeTurn bounds how long a shared description waits for the previous one, which may hang.
	describeTurn = 500 * time.Millisecond
	// sharedPatience is how long a caller waits for another caller's description before it tries a new one.
	sharedPatience = 3 * time.Second
)

// SharedDescribes lets concurrent callers share descriptions, each of which covers the whole topic. Callers that arrive
// while a description is in flight share the next one, so no result is older than its call. The zero value is ready.
type SharedDescribes struct {
	mu     sync.Mutex
	latest map[DescribeRequest]*sharedDescribe
}

// sharedDescribe is one description. The caller that runs it is its leader.
type sharedDescribe struct {
	begun bool // SharedDescribes.mu guards it
	done  chan struct{}

	// These are set before done is closed.
	result    *Description
	err       error
	abandoned bool // the leader's context has ended, so err says nothing about the topic
}

// Describe is [Describe] with shared calls. If another caller's description fails or hangs, those that have waited for it
// share a second one. The caller may change the list of partitions, but nothing else of the result.
func (s *SharedDescribes) Describe(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req DescribeRequest) (*Description, error) {
	for isRetry := false; ctx.Err() == nil; isRetry = true {
		call, previous, leads := s.join(req)
		if leads {
			s.lead(ctx, topics, req, call, previous)
			return call.outcome()
		}

		if call.await(ctx, isRetry) {
			return call.outcome()
		}
	}
	return Describe(ctx, topics, req) // It fails as any call does whose context has ended.
}

// join returns a description that has not begun. If it is new, the caller leads it, and previous is the one in flight or nil.
func (s *SharedDescribes) join(req DescribeRequest) (call, previous *sharedDescribe, leads bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	latest := s.latest[req]
	if latest != nil && !latest.begun {
		return latest, nil, false
	}

	if s.latest == nil {
		s.latest = make(map[DescribeRequest]*sharedDescribe)
	}
	call = &sharedDescribe{done: make(chan struct{})}
	s.latest[req] = call
	return call, latest, true
}

// lead runs a description after the previous one.
func (s *SharedDescribes) lead(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req DescribeRequest, call, previous *sharedDescribe) {
	if previous != nil {
		retry.Wait(ctx, describeTurn, previous.done)
	}
	s.mu.Lock()
	call.begun = true
	s.mu.Unlock()

	call.result, call.err = Describe(ctx, topics, req)
	call.abandoned = call.err != nil && ctx.Err() != nil

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest[req] == call {
		delete(s.latest, req)
	}
	close(call.done)
}

// await waits for another caller's description, and reports whether its outcome is final. Only the time limits of Describe
// bound a retry, or the callers of a slow server would never share a result.
func (c *sharedDescribe) await(ctx context.Context, isRetry bool) (final bool) {
	var impatient <-chan time.Time
	if !isRetry {
		impatient = time.After(sharedPatience)
	}

	select {
	case <-c.done:
		return c.err == nil || isRetry && !c.abandoned
	case <-impatient:
	case <-ctx.Done():
	}
	return false
}

// outcome returns the error, or a description with its own list of partitions.
func (c *sharedDescribe) outcome() (*Description, error) {
	if c.err != nil {
		return nil, c.err
	}

	d := *c.result
	d.Partitions = slices.Clone(d.Partitions)
	return &d, nil
}
