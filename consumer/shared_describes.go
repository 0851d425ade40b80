package consumer

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// describeTurn bounds how long a shared description waits for the previous one, which may hang.
const describeTurn = 500 * time.Millisecond

// sharedDescribes lets the shards and the counts of a queue share descriptions, each of which covers the whole topic.
// Callers that arrive while a description is in flight share the next one, because the one in flight could miss a
// caller's own writes.
type sharedDescribes struct {
	mu     sync.Mutex
	latest map[ydb.DescribeRequest]*sharedDescribe
}

type sharedDescribe struct {
	begun  bool // sharedDescribes.mu guards it
	done   chan struct{}
	result *ydb.Description // nil after an error
}

// copyOfResult returns a description whose list of partitions the caller may change.
func (s *sharedDescribe) copyOfResult() *ydb.Description {
	d := *s.result
	d.Partitions = slices.Clone(d.Partitions)
	return &d
}

// do runs describe, or returns the result of another caller's. If that one fails, do runs describe itself,
// because the other caller's context may have ended.
func (s *sharedDescribes) do(ctx context.Context, req ydb.DescribeRequest, describe func() (*ydb.Description, error)) (*ydb.Description, error) {
	s.mu.Lock()
	latest := s.latest[req]
	if latest != nil && !latest.begun {
		s.mu.Unlock()
		retry.Wait(ctx, describeTurn+describeTimeout, latest.done)
		if isClosed(latest.done) && latest.result != nil {
			return latest.copyOfResult(), nil
		}
		return describe()
	}
	own := &sharedDescribe{done: make(chan struct{})}
	if s.latest == nil {
		s.latest = make(map[ydb.DescribeRequest]*sharedDescribe)
	}
	s.latest[req] = own
	s.mu.Unlock()
	defer s.end(req, own)

	if latest != nil {
		retry.Wait(ctx, describeTurn, latest.done)
	}
	s.mu.Lock()
	own.begun = true
	s.mu.Unlock()
	d, err := describe()
	if err != nil {
		return nil, err
	}
	own.result = d
	return own.copyOfResult(), nil
}

func (s *sharedDescribes) end(req ydb.DescribeRequest, own *sharedDescribe) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest[req] == own {
		delete(s.latest, req)
	}
	close(own.done)
}
