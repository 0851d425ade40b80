package catalog

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"sqsgate/internal/ydb"
)

// endTimeout bounds a request for the end of the catalog log, because other callers wait for it.
const endTimeout = 5 * time.Second

// catchUp waits until every record that is now in the catalog log has been applied. Another gateway may have
// acknowledged a change that this one has not read yet.
func (c *Catalog) catchUp(ctx context.Context) error { return c.catchUpTo(ctx, c.requestEnd) }

// sharedCatchUp waits until every record that is now in the catalog log has been applied. Concurrent callers share a
// request for the end of the log, so it can take one round trip more than catchUp.
func (c *Catalog) sharedCatchUp(ctx context.Context) error {
	return c.catchUpTo(ctx, func(ctx context.Context) (int64, error) { return c.logEnd.get(ctx, c.requestEnd) })
}

// requestEnd returns the offset after the log's last record. It fails if the log has been replaced, so that no caller
// takes a copy of the old log for current.
func (c *Catalog) requestEnd(ctx context.Context) (int64, error) {
	d, err := c.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: c.log, Stats: true})
	if err != nil {
		return 0, err
	}
	p := d.Partition(0)
	if p == nil {
		return 0, unavailable(fmt.Errorf("%s no longer exists", c.log))
	}
	return p.End, c.noteLog(d.Topic.GetSelf())
}

func (c *Catalog) catchUpTo(ctx context.Context, endOfLog func(context.Context) (int64, error)) error {
	if err := c.await(ctx); err != nil {
		return err
	}
	end, err := endOfLog(ctx)
	if err != nil {
		return err
	}
	c.AwaitPosition(ctx, end)
	if c.at() < end {
		return unavailable(ctx.Err())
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
		return 0, unavailable(ctx.Err())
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
