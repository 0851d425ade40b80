package bench

import (
	"context"
	"time"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/retry"
)

const (
	millionName      = "million"
	millionMessages  = 1_000_000
	millionBodyBytes = 32

	// shortIdle makes the server close an idle queue as early as it can. idleLimit bounds the wait for that.
	shortIdle  = "--queue-idle=1m"
	idleLimit  = 2 * time.Minute
	idleClosed = "sqsgate_consumer_idle_closed_total"
)

// measureMillion measures a quiet tenant behind a million small messages. It calls served when it no longer
// needs the cores.
func measureMillion(ctx context.Context, server *process.Server, served func()) (report.Quota, error) {
	o := backlog.StallOptions{Shape: noisyTenant(millionMessages), BodyBytes: millionBodyBytes, PassLimit: 2 * anyWait}
	o.Endpoint = server.Endpoint()
	stall, err := backlog.FillStall(ctx, o)
	if err != nil {
		return report.Quota{}, err
	}
	ran, err := stall.Run(ctx)
	if err != nil {
		return report.Quota{}, err
	}
	served()
	live, err := openQueueBytes(ctx, server)
	return millionResult(ran, live), err
}

// openQueueBytes returns the live memory that the server frees when it closes its idle queue. This leaves out
// the caches of the embedded topic server. If the queue stays open, it returns all live memory.
func openQueueBytes(ctx context.Context, server *process.Server) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, idleLimit+metricsTimeout)
	defer cancel()
	open, err := server.LiveBytes(ctx)
	if err != nil {
		return 0, err
	}
	for began := time.Now(); time.Since(began) < idleLimit; {
		closed, err := counter(ctx, server, idleClosed)
		if err != nil {
			return 0, err
		}
		retry.Wait(ctx, time.Second, nil) // This also lets a close finish that has only begun.
		if closed > 0 {
			rest, err := server.LiveBytes(ctx)
			return max(open-rest, 0), err
		}
	}
	return open, nil
}

// millionResult compares a run with the targets. live is the memory of the open queue.
func millionResult(ran backlog.StallResult, live int64) report.Quota {
	q := stallSummary(millionName, millionMessages, millionBodyBytes, ran)
	setAside := max(millionMessages-ran.Deleted[0], 1)
	q.Add(report.QuotaRow{Name: "wait of the quiet tenant, s", Measured: ran.FirstWait.Seconds(), AtMost: anyWait.Seconds()})
	q.Add(report.QuotaRow{Name: "live bytes per message set aside", Measured: float64(live) / float64(setAside), AtMost: 64})
	return q
}
