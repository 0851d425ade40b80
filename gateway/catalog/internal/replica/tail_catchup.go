package replica

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// endTimeout bounds a request for the end of the catalog log, because other callers wait for it.
const endTimeout = 5 * time.Second

// CatchUp waits until every record that is now in the catalog log has been applied. Another gateway may have
// acknowledged a change that this one has not read yet.
func (l *Log) CatchUp(ctx context.Context) error { return l.catchUpTo(ctx, l.requestEnd) }

// SharedCatchUp waits until every record that is now in the catalog log has been applied. Concurrent callers share a
// request for the end of the log, so it can take one round trip more than CatchUp.
func (l *Log) SharedCatchUp(ctx context.Context) error {
	return l.catchUpTo(ctx, func(ctx context.Context) (int64, error) { return l.logEnd.get(ctx, l.requestEnd) })
}

// requestEnd returns the offset after the log's last record. It fails if the log has been replaced, so that no caller
// takes a copy of the old log for current.
func (l *Log) requestEnd(ctx context.Context) (int64, error) {
	d, err := l.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: l.topic, Stats: true})
	if err != nil {
		return 0, err
	}
	p := d.Partition(0)
	if p == nil {
		return 0, scheme.Unavailable(fmt.Errorf("%s no longer exists", l.topic))
	}
	return p.End, l.identity.note(d.Topic.GetSelf())
}

func (l *Log) catchUpTo(ctx context.Context, endOfLog func(context.Context) (int64, error)) error {
	if err := l.Await(ctx); err != nil {
		return err
	}
	end, err := endOfLog(ctx)
	if err != nil {
		return err
	}
	l.AwaitPosition(ctx, end)
	if l.Position() < end {
		return scheme.Unavailable(ctx.Err())
	}
	return nil
}

// sharedEnd lets concurrent callers share requests for the end of the catalog log. One request is in flight at a time,
// and it serves every caller that arrived before it began.
type sharedEnd struct {
	turn    chan struct{} // a lock whose waiters can give up; it guards succeeded and end
	started atomic.Uint64 // the number of requests so far

	succeeded uint64 // the number of the latest successful request
	end       int64  // the end offset that the latest successful request returned
}

// get returns the result of a request that began after get was called. A failure is not shared.
func (s *sharedEnd) get(ctx context.Context, request func(context.Context) (int64, error)) (int64, error) {
	earlier := s.started.Load()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return 0, scheme.Unavailable(ctx.Err())
	}
	if s.succeeded > earlier {
		return s.end, nil
	}
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	number := s.started.Add(1)
	end, err := request(ctx)
	if err == nil {
		s.succeeded = number
		s.end = end
	}
	return end, err
}

// ConfirmIncarnation reads the log to its end, and returns the current state of e. It returns ErrNotFound if e is no
// longer in the catalog, even if a new queue has the same name.
func (l *Log) ConfirmIncarnation(ctx context.Context, e Entry) (Entry, error) {
	if err := l.CatchUp(ctx); err != nil {
		return Entry{}, err
	}
	if now, ok := l.Entry(e.Name); ok && now.Incarnation == e.Incarnation {
		return now, nil
	}
	return Entry{}, ErrNotFound
}
