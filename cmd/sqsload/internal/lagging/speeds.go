package lagging

import (
	"context"
	"fmt"
	"math"
	"time"

	"sqsgate/cmd/sqsload/process"
)

// SlowestShare publishes a burst to four queues that accept 6, 4, 3 and 2 MiB/s. It returns the lowest share
// of its own write speed that a queue receives while all of them lag.
func SlowestShare(ctx context.Context, server *process.Server) (float64, error) {
	const (
		topicName = "burst"
		bodyBytes = 128 * kib
		burst     = 240 * mib // keeps the fastest queue busy for 40 s
		warmup    = 15 * time.Second
		measured  = 10 * time.Second
	)
	speeds := []int{6 * mib, 4 * mib, 3 * mib, 2 * mib}
	c, err := newClient(server)
	if err != nil {
		return 0, err
	}
	targets := make([]target, len(speeds))
	for i, speed := range speeds {
		targets[i] = target{name: fmt.Sprint("lagging-", i), attributes: onePartition(speed)}
	}
	topic, err := c.fanOut(ctx, topicName, onePartition(50*mib), targets...)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := c.publish(ctx, topic, burst/bodyBytes, bodyBytes); err != nil {
		return 0, err
	}

	sample := func(wait time.Duration) ([]int64, error) {
		if err := pause(ctx, wait); err != nil {
			return nil, err
		}
		counts := make([]int64, len(targets))
		for i, t := range targets {
			if counts[i], err = c.delivered(ctx, topicName, t.name); err != nil {
				return nil, err
			}
		}
		return counts, nil
	}
	before, err := sample(warmup - time.Since(began))
	if err != nil {
		return 0, err
	}
	began = time.Now()
	after, err := sample(measured)
	if err != nil {
		return 0, err
	}
	seconds := time.Since(began).Seconds()

	slowest := math.Inf(1)
	for i, speed := range speeds {
		perSecond := float64(after[i]-before[i]) * bodyBytes / seconds
		slowest = min(slowest, perSecond/float64(speed))
	}
	return slowest, nil
}
