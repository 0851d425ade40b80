package lagging

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// SlowQueues is the number of slow subscriptions beside the healthy one.
	SlowQueues = 150
	// CatchUpLimit is how long a workload waits for the healthy subscription.
	CatchUpLimit = 35 * time.Second
)

// BehindAfterPauses stops a topic server three times for 1.3 s, while one topic has slow subscriptions and
// another one is busy. It returns how long the healthy subscription of the busy topic then needs to catch up.
func BehindAfterPauses(ctx context.Context, topics, gateway *process.Server) (time.Duration, error) {
	const name = "healthy"
	c, err := newClient(gateway)
	if err != nil {
		return 0, err
	}
	busy, err := c.fanOut(ctx, name, nil, target{name: name})
	if err != nil {
		return 0, err
	}
	if err := c.slowDown(ctx); err != nil {
		return 0, err
	}

	var published atomic.Int64
	var finished atomic.Bool
	var load errgroup.Group
	load.Go(func() error {
		return c.Each(ctx, 4, func(_ context.Context, conn *sqs.Conn, _ int) error {
			for !finished.Load() {
				if err := conn.Publish(busy, []byte("busy")); err != nil {
					return err
				}
				published.Add(1)
			}
			return nil
		})
	})
	err = interrupt(ctx, topics)
	finished.Store(true)
	if err := errors.Join(err, load.Wait()); err != nil {
		return 0, err
	}
	return until(ctx, CatchUpLimit, func() (bool, error) {
		delivered, err := c.delivered(ctx, name, name)
		return delivered >= published.Load(), err
	})
}

// slowDown gives each slow subscription a backlog of a minute, and lets them work on it for a while.
func (c *client) slowDown(ctx context.Context) error {
	const (
		speed     = 128 * kib
		bodyBytes = 100_000
	)
	targets := make([]target, SlowQueues)
	for i := range targets {
		targets[i] = target{name: fmt.Sprint("slow-", i), attributes: onePartition(speed)}
	}
	topic, err := c.fanOut(ctx, "slow", onePartition(16*mib), targets...)
	if err != nil {
		return err
	}
	if err := c.publish(ctx, topic, 60*speed/bodyBytes, bodyBytes); err != nil {
		return err
	}
	return pause(ctx, 20*time.Second)
}

// interrupt stops the topic server several times, so that at least one pause meets a write in flight.
func interrupt(ctx context.Context, topics *process.Server) error {
	for range 3 {
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
		if err := topics.Pause(ctx, 1300*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
