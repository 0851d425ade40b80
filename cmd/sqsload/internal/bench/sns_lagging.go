package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/lagging"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// The targets for subscriptions whose queues have a write quota.
const (
	slowestShareTarget = 0.8
	// splitTimeTarget is relative to SendMessage. It allows for the interval at which the server checks a partition's load.
	splitTimeTarget      = 1.2
	restartSecondsTarget = 3
	behindSecondsTarget  = 2
	startSecondsTarget   = 10
)

// lagging measures subscriptions whose queues limit the deliveries. The workloads wait for quotas and
// not for cores, so each runs once.
func (c *Command) lagging(ctx context.Context, b *report.Bench) error {
	for _, workload := range []func(context.Context, *report.Bench) error{c.laggingSpeeds, c.laggingSplits, c.laggingPauses, c.laggingStart} {
		if err := workload(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

func (c *Command) laggingSpeeds(ctx context.Context, b *report.Bench) error {
	// With the smallest budget, the cache cannot hold the backlog.
	return c.withQuota(ctx, func(server *process.Server) error {
		share, err := lagging.SlowestShare(ctx, server)
		if err != nil {
			return fmt.Errorf("four lagging queues: %w", err)
		}
		b.AddLagging(report.QuotaRow{Name: "slowest of four lagging queues: share of its write speed", Measured: share, AtLeast: slowestShareTarget})
		return nil
	}, "--limits-delivery-bytes=32MiB")
}

// laggingSplits runs the three workloads that wait for a split side by side.
func (c *Command) laggingSplits(ctx context.Context, b *report.Bench) error {
	var bySends, firstDelivery time.Duration
	var byDeliveries lagging.Split
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return c.withQuota(ctx, func(server *process.Server) (err error) {
			bySends, err = lagging.SplitBySends(ctx, server)
			return err
		})
	})
	group.Go(func() error {
		return c.withQuota(ctx, func(server *process.Server) (err error) {
			byDeliveries, err = lagging.SplitByDeliveries(ctx, server)
			return err
		})
	})
	group.Go(func() error {
		return c.withQuota(ctx, func(server *process.Server) (err error) {
			firstDelivery, err = lagging.FirstDeliveryAfterRestart(ctx, server)
			return err
		}, cloudProfile)
	})
	if err := group.Wait(); err != nil {
		return fmt.Errorf("overloaded queues: %w", err)
	}
	if bySends >= lagging.SplitLimit {
		return fmt.Errorf("a queue that was overloaded with SendMessage did not split within %s", lagging.SplitLimit)
	}
	b.AddLagging(report.QuotaRow{Name: "queue behind a topic at 3 MB/s: seconds until it splits", Measured: byDeliveries.After.Seconds()})
	b.AddLagging(report.QuotaRow{Name: "the same, relative to SendMessage", Measured: byDeliveries.After.Seconds() / bySends.Seconds(), AtMost: splitTimeTarget})
	b.AddLagging(report.QuotaRow{Name: "failed sends to that queue meanwhile", Measured: float64(byDeliveries.FailedSends)})
	b.AddLagging(report.QuotaRow{Name: "restart with a backlog: seconds until the first delivery", Measured: firstDelivery.Seconds(), AtMost: restartSecondsTarget})
	return nil
}

func (c *Command) laggingPauses(ctx context.Context, b *report.Bench) error {
	return c.withSeparateTopicd(ctx, func(topics, gateway *process.Server) error {
		behind, err := lagging.BehindAfterPauses(ctx, topics, gateway)
		if err != nil {
			return fmt.Errorf("pauses of the topic server: %w", err)
		}
		name := fmt.Sprintf("healthy subscription beside %d slow ones: seconds behind after a pause", lagging.SlowQueues)
		b.AddLagging(report.QuotaRow{Name: name, Measured: behind.Seconds(), AtMost: behindSecondsTarget})
		return nil
	})
}

// laggingStart needs a separate topic server, because a gateway does not limit new producer IDs on the embedded one.
func (c *Command) laggingStart(ctx context.Context, b *report.Bench) error {
	return c.withSeparateTopicd(ctx, func(_, gateway *process.Server) error {
		took, err := lagging.FirstDeliveries(ctx, gateway)
		if err != nil {
			return fmt.Errorf("new subscriptions: %w", err)
		}
		name := fmt.Sprintf("%d new subscriptions: seconds until the last delivery", lagging.NewSubscriptions)
		b.AddLagging(report.QuotaRow{Name: name, Measured: took.Seconds(), AtMost: startSecondsTarget})
		return nil
	}, cloudProfile, latencyFlag(roundTripLatency))
}

// withSeparateTopicd runs a gateway in front of a separate topic server, which enforces write quotas and gets the flags.
func (c *Command) withSeparateTopicd(ctx context.Context, use func(topics, gateway *process.Server) error, flags ...string) (err error) {
	topics, err := process.StartTopicd(ctx, c.Server, c.DataRoot, append(flags, quotaEnforced)...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, topics.Close()) }()
	gateway, err := topics.StartGateway(ctx, "--peer-session-timeout=10s") // the session must survive pauses of the server
	if err != nil {
		return err
	}
	return errors.Join(use(topics, gateway), gateway.Close())
}
