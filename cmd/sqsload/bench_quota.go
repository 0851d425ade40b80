package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// quotaMessages makes a backlog of just over 100 MiB.
	quotaMessages = 10_500
	// quotaTimeLimit ends a workload. The slowest one that meets its target takes 130 s.
	quotaTimeLimit = 3 * time.Minute
	metricsTimeout = 15 * time.Second

	// The quotas of a partition under the cloud profile, in bytes per second. A burst is one second's worth.
	writeQuota = backlog.WriteSpeed
	readQuota  = 2 * writeQuota

	cloudProfile  = "--topicd-profile=cloud"
	quotaEnforced = "--topicd-write-quota=enforce"
	chargedReads  = `sqsgate_topicd_read_charged_bytes_total{topic="/local/` + backlog.QueueName + `"}`
)

// quotaWorkload is a way to drain a backlog, and its targets.
type quotaWorkload struct {
	name        string
	search      bool
	deadLetters bool
	share       float64 // of the quota, at least
	readPerByte float64 // at most; 0 = no target
}

// quota measures how much of a partition's quota reaches the clients. The workloads wait for quotas and not
// for cores, so they run side by side and once. Each has its own server, so that they do not share caches.
func (c *benchCommand) quota(ctx context.Context, _ *streams, b *report.Bench) error {
	workloads := []quotaWorkload{
		{name: "redeliveries", share: 0.8, readPerByte: 1.25},
		{name: "redeliveries and a search", search: true, share: 0.45},
		{name: "dead letters", deadLetters: true, share: 0.8},
	}
	results := make([]report.Quota, len(workloads))
	group, ctx := errgroup.WithContext(ctx)
	for i, w := range workloads {
		group.Go(func() error {
			err := c.withServer(ctx, func(server *process.Server) (err error) {
				results[i], err = w.measure(ctx, server)
				return err
			}, cloudProfile)
			if err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	b.Quota = results
	return nil
}

// measure fills a queue on a server that has no write quota, and drains it under both quotas.
func (w quotaWorkload) measure(ctx context.Context, server *process.Server) (report.Quota, error) {
	endpoint, err := sqs.ParseEndpoint(server.Endpoint(), false)
	if err != nil {
		return report.Quota{}, err
	}
	o := backlog.Options{Endpoint: endpoint, Messages: quotaMessages, DeadLetters: w.deadLetters, TimeLimit: quotaTimeLimit}
	if w.search {
		o.Search = server.Search
	}
	queue, err := backlog.Fill(ctx, o)
	if err != nil {
		return report.Quota{}, err
	}
	// The restart also empties the gateway's caches and resets the metrics.
	server.ReplaceFlag(quotaOff, quotaEnforced)
	if err := server.Restart(ctx); err != nil {
		return report.Quota{}, err
	}
	drained, err := queue.Drain(ctx)
	if err != nil {
		return report.Quota{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	written, err := server.Metric(ctx, "sqsgate_topicd_written_bytes")
	if err != nil {
		return report.Quota{}, err
	}
	read, err := server.Metric(ctx, chargedReads)
	// The series does not exist until the first read.
	if err != nil && drained.Ledger.Received > 0 {
		return report.Quota{}, err
	}
	return w.result(drained, read, written), nil
}

// result compares a drain with the targets. read and written are the bytes that the topic server charged.
func (w quotaWorkload) result(drained backlog.Result, read, written int64) report.Quota {
	counts := drained.Ledger
	q := report.Quota{
		Workload:       w.name,
		BacklogBytes:   counts.Sent * backlog.BodyBytes,
		Seconds:        drained.Elapsed.Seconds(),
		DeliveredBytes: (counts.Sent - counts.Missing - counts.Lost) * backlog.BodyBytes,
		ReadBytes:      read,
		SearchedBytes:  drained.Searched * backlog.BodyBytes,
		Errors:         drained.Errors,
		LastError:      drained.LastError,
		Ledger:         counts,
	}
	delivered := float64(q.DeliveredBytes)
	if w.deadLetters {
		// No message can move until the first retry is due.
		available := allowance(writeQuota, drained.Elapsed-backlog.RetryDelay, written)
		q.Add(report.QuotaRow{Name: "share of the write quota", Measured: delivered / available, AtLeast: w.share})
	} else {
		available := allowance(readQuota, drained.Elapsed, read)
		q.Add(report.QuotaRow{Name: "share of the read quota", Measured: delivered / available, AtLeast: w.share})
	}
	// The divisor is at least one message, because JSON has no infinity.
	q.Add(report.QuotaRow{Name: "bytes read per byte delivered", Measured: float64(read) / max(delivered, backlog.BodyBytes), AtMost: w.readPerByte})
	if w.search {
		q.Add(report.QuotaRow{Name: "MiB/s searched", Measured: float64(q.SearchedBytes) / (1 << 20) / q.Seconds})
	}
	return q
}

// allowance returns the bytes that a quota made available in the elapsed time. It includes the initial burst.
// The last request may overdraw the quota by a whole blob, so the allowance is at least what was charged.
func allowance(perSecond float64, elapsed time.Duration, charged int64) float64 {
	burst := perSecond
	return max(burst+perSecond*elapsed.Seconds(), float64(charged))
}
