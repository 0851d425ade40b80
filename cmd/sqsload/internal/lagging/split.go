package lagging

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// The overload offers 3 MB/s, which is three times what a default queue accepts.
	overloadBodyBytes   = 20_000
	overloadPerSecond   = 150
	overloadConnections = 30

	// SplitLimit is how long a workload waits for a split.
	SplitLimit = 90 * time.Second
	// RestartLimit is how long a workload waits for a delivery after a restart.
	RestartLimit = time.Minute

	overloadedTopic = "overloaded"
	overloadedQueue = "overloaded"
)

// Split is the result of an overload of a default queue.
type Split struct {
	After time.Duration // SplitLimit if the queue did not split
	// FailedSends counts the failures of one small SendMessage per second beside the deliveries.
	FailedSends int64
}

// SplitBySends overloads a default queue with SendMessage, and returns the time until it splits.
func SplitBySends(ctx context.Context, server *process.Server) (time.Duration, error) {
	c, err := newClient(server)
	if err != nil {
		return 0, err
	}
	queue, err := c.defaultQueue(ctx)
	if err != nil {
		return 0, err
	}
	return c.overload(ctx, func(conn *sqs.Conn) error {
		_ = conn.Send(queue, sqs.Outgoing{Body: c.text.Body(overloadBodyBytes)}) // an overloaded queue rejects some
		return nil
	})
}

// SplitByDeliveries overloads a default queue from a topic of ten partitions.
func SplitByDeliveries(ctx context.Context, server *process.Server) (Split, error) {
	c, err := newClient(server)
	if err != nil {
		return Split{}, err
	}
	topic, err := c.fanOut(ctx, overloadedTopic, map[string]string{"YdbMinActivePartitions": "10"}, target{name: overloadedQueue})
	if err != nil {
		return Split{}, err
	}
	queue, err := c.defaultQueue(ctx)
	if err != nil {
		return Split{}, err
	}
	var failed atomic.Int64
	probing, stop := context.WithCancel(ctx)
	var probe errgroup.Group
	probe.Go(func() error {
		return c.Each(probing, 1, func(_ context.Context, conn *sqs.Conn, _ int) error {
			for pause(probing, time.Second) == nil {
				err := conn.Send(queue, sqs.Outgoing{Body: []byte("direct")})
				if err != nil && probing.Err() == nil {
					failed.Add(1)
				}
			}
			return nil
		})
	})
	after, err := c.overload(ctx, func(conn *sqs.Conn) error { return conn.Publish(topic, c.text.Body(overloadBodyBytes)) })
	stop()
	err = errors.Join(err, probe.Wait())
	return Split{After: after, FailedSends: failed.Load()}, err
}

// FirstDeliveryAfterRestart overloads a default queue from a topic of four partitions until it splits, and
// kills the server. It returns the time from the server's readiness until it has delivered from the backlog.
func FirstDeliveryAfterRestart(ctx context.Context, server *process.Server) (time.Duration, error) {
	c, err := newClient(server)
	if err != nil {
		return 0, err
	}
	topic, err := c.fanOut(ctx, overloadedTopic, map[string]string{"YdbMinActivePartitions": "4"}, target{name: overloadedQueue})
	if err != nil {
		return 0, err
	}
	if _, err := c.overload(ctx, func(conn *sqs.Conn) error { return conn.Publish(topic, c.text.Body(overloadBodyBytes)) }); err != nil {
		return 0, err
	}
	if err := pause(ctx, 2*time.Second); err != nil { // so that the queue's new partitions have deliveries
		return 0, err
	}
	if err := server.Restart(ctx); err != nil {
		return 0, err
	}
	// The counter of deliveries could include those that the recovery finds in the queue. Journals add far
	// less to this one than a delivery does.
	return until(ctx, RestartLimit, func() (bool, error) {
		written, err := server.Metric(ctx, "sqsgate_topicd_written_bytes")
		return written >= overloadBodyBytes, err
	})
}

// defaultQueue returns the overloaded queue, which it creates if necessary.
func (c *client) defaultQueue(ctx context.Context) (queue sqs.Queue, err error) {
	err = c.Each(ctx, 1, func(_ context.Context, conn *sqs.Conn, _ int) error {
		queue, err = conn.CreateQueue(overloadedQueue, nil)
		return err
	})
	return queue, err
}

// overload calls send at a fixed rate until the overloaded queue has split, and returns how long that took.
func (c *client) overload(ctx context.Context, send func(*sqs.Conn) error) (time.Duration, error) {
	const interval = time.Second / overloadPerSecond
	group, ctx := errgroup.WithContext(ctx)
	sending, stop := context.WithCancel(ctx)
	began := time.Now()
	group.Go(func() error {
		return c.Each(sending, overloadConnections, func(_ context.Context, conn *sqs.Conn, i int) error {
			for n := i; sending.Err() == nil; n += overloadConnections {
				due := began.Add(time.Duration(n) * interval)
				if pause(sending, time.Until(due)) != nil {
					break
				}
				if err := send(conn); err != nil && sending.Err() == nil {
					return err
				}
			}
			return nil
		})
	})
	var took time.Duration
	group.Go(func() (err error) {
		defer stop()
		took, err = until(ctx, SplitLimit, func() (bool, error) {
			partitions, err := c.server.Partitions(ctx, overloadedQueue)
			return partitions > 1, err
		})
		return err
	})
	err := group.Wait()
	return took, err
}
