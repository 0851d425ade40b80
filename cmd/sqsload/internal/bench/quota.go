package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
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

	cloudProfile      = "--topicd-profile=cloud"
	quotaEnforced     = "--topicd-write-quota=enforce"
	chargedReadsOfAll = "sqsgate_topicd_read_charged_bytes_total"
	chargedReads      = chargedReadsOfAll + `{topic="/local/` + backlog.QueueName + `"}`
)

// quotaWorkload is a way to drain a backlog, and its targets.
type quotaWorkload struct {
	name        string
	search      bool
	deadLetters bool
	share       float64 // of the quota, at least
	readPerByte float64 // at most; 0 = no target
}

func quotaWorkloads() []quotaWorkload {
	return []quotaWorkload{
		{name: "redeliveries", share: 0.8, readPerByte: 1.25},
		{name: "redeliveries and a search", search: true, share: 0.45},
		{name: "dead letters", deadLetters: true, share: 0.8},
	}
}

// checkQuotaPrefix rejects a prefix that selects no workload.
func checkQuotaPrefix(prefix string) error {
	var names []string
	for _, w := range quotaWorkloads() {
		names = append(names, w.name)
	}
	for _, w := range stallWorkloads() {
		names = append(names, w.name)
	}
	names = append(names, millionName)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
		return nil
	}
	return cli.Usage(fmt.Errorf("--only: no workload of quota begins with %q; want %s", prefix, strings.Join(names, ", ")))
}

// quota measures how much of a partition's quota reaches the clients, and whether a backlog stalls other
// messages. The workloads wait for quotas and not for cores, so they run side by side and once. Each has its
// own server, so that they do not share caches.
//
// A share is the bytes delivered, divided by the allowance of the quota. Bytes delivered are message bodies, and a
// redelivered message counts once. Bytes read are those that the topic server charged to the backlog's topic, including
// metadata, searches and abandoned reads. A workload misses its targets unless every message arrived intact.
func (c *Command) quota(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	drains := slices.DeleteFunc(quotaWorkloads(), func(w quotaWorkload) bool { return !c.wantsWorkload("quota", w.name) })
	stalls := slices.DeleteFunc(stallWorkloads(), func(w stallWorkload) bool { return !c.wantsWorkload("quota", w.name) })
	drained := make([]*report.Quota, len(drains))
	stalled := make([]*report.Quota, len(stalls))
	var million *report.Quota

	group, together := errgroup.WithContext(ctx)
	// Sending a backlog does need the cores, so no wait is measured until all backlogs are sent.
	var filling sync.WaitGroup
	start := func(name string, result **report.Quota, measure func(server *process.Server, filled func()) (report.Quota, error), flags ...string) {
		group.Go(func() error {
			filled := sync.OnceFunc(filling.Done)
			defer filled()
			err := c.withServer(together, func(server *process.Server) error {
				measured, err := measure(server, filled)
				if err := cmp.Or(err, together.Err()); err != nil {
					return err
				}
				*result = &measured
				return nil
			}, flags...)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}

	if c.wantsWorkload("quota", millionName) {
		filling.Add(1)
		start(millionName, &million, func(server *process.Server, served func()) (report.Quota, error) {
			return measureMillion(together, server, served)
		}, smallCache, shortIdle)
		filling.Wait() // It needs the cores until its quiet tenant is served.
	}

	filling.Add(len(drains) + len(stalls))
	for i, w := range drains {
		start(w.name, &drained[i], func(server *process.Server, filled func()) (report.Quota, error) {
			return w.measure(together, server, filled)
		}, cloudProfile)
	}
	for i, w := range stalls {
		start(w.name, &stalled[i], func(server *process.Server, filled func()) (report.Quota, error) {
			return w.measure(together, server, filled, filling.Wait)
		}, cloudProfile, smallCache, noStopDelay)
	}

	err := group.Wait()
	b.Quota = finished(drained)
	b.Stalls = finished(append(stalled, million))
	return err
}

// finished returns the results that are not nil.
func finished(results []*report.Quota) (list []report.Quota) {
	for _, result := range results {
		if result != nil {
			list = append(list, *result)
		}
	}
	return list
}

// measure fills a queue on a server that has no write quota, and drains it under both quotas. It calls
// filled in between.
func (w quotaWorkload) measure(ctx context.Context, server *process.Server, filled func()) (report.Quota, error) {
	o := backlog.Options{Endpoint: server.Endpoint(), Messages: quotaMessages, DeadLetters: w.deadLetters, TimeLimit: quotaTimeLimit}
	if w.search {
		o.Search = server.Search
	}
	queue, err := backlog.Fill(ctx, o)
	if err != nil {
		return report.Quota{}, err
	}
	filled()
	// The restart also empties the gateway's caches and resets the metrics.
	server.ReplaceFlag(cli.QuotaOff, quotaEnforced)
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
